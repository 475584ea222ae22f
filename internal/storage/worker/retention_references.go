package worker

import (
	"context"
	"errors"
	"slices"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/planner"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// dropAllReferences raises a partition's log start past its references, whose records are deleted with the remote tier.
func (r *retention) dropAllReferences(ctx context.Context, t *tick.Target) error {
	err := r.statuses.reload(ctx, t)
	if err == nil && t.OpenReferences() {
		_, err = r.segments.seal(ctx, t)
	}
	for _, seg := range t.Status.Segments {
		if err == nil && seg.Referenced > 0 {
			err = r.dropReferences(ctx, t, seg)
		}
	}
	return err
}

// strandedReferences returns a segment with references that will never be copied to a table. A broker can append them
// just after the tier was turned off, and they would keep the L0 objects of all topics from being collected. Recent
// ones are spared, because the tier may have been turned on again without this worker knowing yet.
func strandedReferences(t *tick.Target) (redisstream.Segment, bool) {
	if t.Config.RemoteStorage || !t.Config.RemoteDeleteOnDisable {
		return redisstream.Segment{}, false
	}
	i := slices.IndexFunc(t.Status.Segments, func(seg redisstream.Segment) bool {
		return seg.Referenced > 0 && t.Status.Now >= seg.LastMs+uint64(planner.MaxReferenceAge.Milliseconds())
	})
	if i < 0 {
		return redisstream.Segment{}, false
	}
	return t.Status.Segments[i], true
}

// dropReferences raises the log start past a segment's last reference. A log has no holes, so all earlier records go
// too. The later ones are in Redis and stay, unless a damaged entry hides where the references end.
func (r *retention) dropReferences(ctx context.Context, t *tick.Target, seg redisstream.Segment) error {
	end, err := r.referencesEnd(ctx, t, seg)
	if err != nil {
		return err
	}
	if _, err := r.redis.RaiseStart(ctx, t.Keys, t.Claim(), end); err != nil {
		return err
	}
	return r.redis.ForgetReferences(ctx, t.Keys, t.Claim(), seg, end)
}

// referencesEnd returns the offset after a segment's last reference, or 0 if the log has none of them.
func (r *retention) referencesEnd(ctx context.Context, t *tick.Target, seg redisstream.Segment) (end int64, err error) {
	scan := redisstream.Scanner{Keys: t.Keys, Next: t.Status.LogStart, End: seg.Last + 1}
	scan.Take = func(e *redisstream.Entry) bool {
		if e.Kind == redisstream.RefEntry {
			end = e.LastOffset + 1
		}
		return true
	}
	scan.Open(t.Keys.Segment(seg.Number), redisstream.ID{})
	for more := true; more && err == nil; {
		err = r.leases.ensure(ctx)
		if err == nil {
			more, err = scan.Read(ctx, r.redis)
		}
	}
	if errors.Is(err, redisstream.ErrUnsupportedEntry) { // references may follow the damaged entry
		return seg.Last + 1, nil
	}
	return end, err
}
