package partition

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

const (
	// maxRefs bounds the references that are resolved together, and refPageBytes is roughly their size in a reply.
	maxRefs      = 256
	refPageBytes = 20 << 10
	// maxRefBytes bounds their batches, unless the first is larger.
	maxRefBytes = 4 << 20
	// widePassTime is how long a fetch of many partitions keeps starting reads of further ones.
	widePassTime = 2 * time.Second
)

// errL0Pending ends a read whose downloads did not finish in time. They continue, and a later read finds them cached.
var errL0Pending = fmt.Errorf("%w: an L0 object is still being downloaded", ErrTimeout)

// l0Deadline returns when a fetch stops waiting for downloads of the given size.
func (r *logReader) l0Deadline(req ReadRequest, bytes int64) time.Time {
	if bytes > maxRefBytes { // the cache may be too small to carry this batch over to the next fetch
		return time.Now().Add(time.Duration(r.env.remoteSearch.Load()))
	}
	// An abandoned download may be evicted unused, so the later partitions of a wide fetch get their own wait, up to a
	// limit.
	own := r.remoteDeadline(ReadRequest{})
	if last := r.remoteDeadline(req).Add(widePassTime); last.Before(own) {
		return last
	}
	return own
}

// resolve downloads the batches of the first held references and passes them to the sink. It returns the next offset,
// and whether the sink wants more.
func (r *logReader) resolve(
	ctx context.Context, s snapshot, offset int64, q *refQueue, deadline time.Time,
) (next int64, more bool, _ error) {
	resolver := stored.Resolver{
		Source:   r.env.l0,
		MaxBytes: math.MaxInt64, // the queue has already bounded what it holds
		LeaderEpoch: func(offset int64) int32 {
			leaderEpoch, _ := epochOf(s.epochs, offset)
			return leaderEpoch
		},
	}

	waiting, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	ready, err := resolver.Resolve(waiting, q.held)
	switch {
	case errors.Is(err, l0.ErrMissing), errors.Is(err, l0.ErrDamaged):
		return 0, false, r.fallBackToTable(ctx, s, max(offset, q.held[0].FirstOffset), err)
	case err != nil && waiting.Err() != nil:
		return 0, false, errL0Pending
	case err != nil:
		return 0, false, fmt.Errorf("%w: %w", ErrRemoteUnavailable, err)
	}

	for i := range ready {
		e := &q.held[i]
		if !q.sink.take(e) {
			return e.FirstOffset, false, nil
		}
	}

	last := &q.held[ready-1]
	r.cache.positions.save(last.LastOffset+1, last.ID)
	return last.LastOffset + 1, true, nil
}

// fallBackToTable redirects a read whose object is unusable, if the table has the offset. Redis may not know that: a
// failover can bring back references whose objects were collected. Otherwise the read fails; records are never skipped.
func (r *logReader) fallBackToTable(ctx context.Context, s snapshot, offset int64, cause error) error {
	current, err := r.reload(ctx)
	if err != nil {
		return err
	}
	registry := *current
	if registry.LocalStart <= offset && r.env.remote != nil {
		ctx, cancel := r.boundSearch(ctx)
		defer cancel()
		if held, err := r.env.remote.Describe(ctx, r.ref); err == nil && held != nil {
			registry.LocalStart = epoch.Fork(s.epochs, s.high, held.Epochs, held.End)
		}
	}
	if registry.LocalStart > offset {
		return &tieredError{&registry}
	}
	if r.lastCorrupt.Swap(offset+1) != offset+1 {
		r.logger.Error("cannot read a batch of a shared topic: consumers get KAFKA_STORAGE_ERROR at this offset",
			"offset", offset, "error", cause)
	}
	return fmt.Errorf("%w: offset %d: %w", ErrRemote, offset, cause)
}
