package worker

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/planner"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

type segmentRedis interface {
	Roll(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, open int64) (redisstream.Segment, bool, error)
	DropSegment(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, seg redisstream.Segment) (bool, error)
	TrimCopied(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, segment, end int64) error
}

// segmentWriter seals and drops segments, and counts the memory that the worker frees.
type segmentWriter struct {
	redis    segmentRedis
	statuses *statusReader
	sizes    *sizeTracker
	failures *failureHandler
	observer Observer
	freed    atomic.Int64 // bytes, since the tick began
}

// execute carries out a plan for targets. It works on partitions in parallel, since each takes several round trips.
func (w *segmentWriter) execute(ctx context.Context, targets []tick.Target, plan planner.Plan) error {
	var group errgroup.Group
	group.SetLimit(tick.Parallelism)
	for _, drop := range plan.Drops {
		t := &targets[drop.Partition]
		z := w.sizes.of(t)
		group.Go(func() error { return w.failures.handle(t, w.evict(ctx, t, z, drop)) })
	}
	for _, seal := range plan.Seals {
		t := &targets[seal.Partition]
		group.Go(func() error {
			_, err := w.seal(ctx, t)
			return w.failures.handle(t, err)
		})
	}
	return group.Wait()
}

// evict removes copied records that local retention would have kept. It stops at a segment that Redis keeps.
func (w *segmentWriter) evict(ctx context.Context, t *tick.Target, z *size, drop planner.Drop) error {
	if drop.HeadOnly {
		defer w.statuses.markChanged(t.Ref)
		return w.redis.TrimCopied(ctx, t.Keys, t.Claim(), drop.Segments[0].Number, t.Status.TieredEnd)
	}
	for _, seg := range drop.Segments {
		dropped, err := w.drop(ctx, t, z, seg)
		if !dropped {
			return err
		}
		w.observer.SegmentEvicted()
	}
	return nil
}

// seal seals a target's open segment and adds it to the target. If the partition's leader rolls at the same moment, the
// leader wins and seal returns false.
func (w *segmentWriter) seal(ctx context.Context, t *tick.Target) (bool, error) {
	defer w.statuses.markChanged(t.Ref)
	seg, sealed, err := w.redis.Roll(ctx, t.Keys, t.Claim(), t.Status.Open)
	if sealed {
		t.Status.Segments = append(slices.Clip(t.Status.Segments), seg)
		w.observer.SegmentSealed()
	}
	if errors.Is(err, redisstream.ErrNotOpen) {
		err = nil
	}
	return sealed, err
}

// drop removes a sealed segment from Redis. The script keeps one that is neither copied nor below the log start.
func (w *segmentWriter) drop(ctx context.Context, t *tick.Target, z *size, seg redisstream.Segment) (bool, error) {
	defer w.statuses.markChanged(t.Ref)
	dropped, err := w.redis.DropSegment(ctx, t.Keys, t.Claim(), seg)
	if dropped {
		w.observer.SegmentDropped()
		w.countFreed(z.sealed[seg.Number])
	}
	return dropped, err
}

// countFreed records memory that was freed in Redis.
func (w *segmentWriter) countFreed(bytes int64) {
	w.freed.Add(bytes)
	w.observer.BytesFreed(bytes)
}
