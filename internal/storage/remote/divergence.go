package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// If Redis loses the end of a log that was already tiered, it assigns the same offsets to new records, and the worker
// later removes the old ones from the table. Until then, and until the snapshot is refreshed, leader epochs distinguish
// the two histories.

// errDiverged means that the table holds a different history of the log.
var errDiverged = errors.New("the table has diverged from the log")

// matchingLog returns a snapshot that covers an offset, and the offset up to which the snapshot agrees with the log. A
// cached snapshot that diverges may predate the table's truncation, so it is refreshed first.
func (x *index) matchingLog(
	ctx context.Context, partition int32, q *partition.RemoteRead, offset int64, stale time.Duration,
) (*snapshot, int64, error) {
	calledAt := x.now()
	s, err := x.covering(ctx, partition, offset, stale)
	if err == nil {
		s = x.compactedUpTo(ctx, s, partition, q.End)
	}
	for err == nil {
		ends := s.ends[partition]
		fork := epoch.Fork(q.Epochs, q.End, s.epochs[partition], ends)
		diverged := s.checkCompacted(partition, q.Epochs)
		if diverged != nil && s.at > calledAt {
			return nil, 0, diverged
		}
		if diverged == nil && fork == min(q.End, ends) {
			return s, q.End, nil
		}
		if s.at > calledAt {
			if fork > offset {
				return s, fork, nil
			}
			return nil, 0, fmt.Errorf("%w at offset %d", errDiverged, fork)
		}
		s, err = x.renew(ctx, s)
		if err == nil && s.ends[partition] <= offset {
			s, err = x.covering(ctx, partition, offset, stale)
		}
	}
	return nil, 0, err
}

// loadedState is the table state that Holds read last.
type loadedState struct {
	began time.Duration
	state *tables.State // nil if the table does not exist yet
}

// Describe implements partition.Remote. Concurrent callers share a read of the table that began after they called.
func (r *Reader) Describe(ctx context.Context, ref partition.Ref) (*redisstream.RemoteLog, error) {
	s, err := r.currentState(ctx, ref.ID)
	if s == nil {
		return nil, err
	}
	p := ref.Partition
	return &redisstream.RemoteLog{Start: s.Starts[p], End: s.Ends[p], Epochs: s.Epochs[p]}, nil
}

// Ends returns the offset after each partition's last record in a topic's table. The caller must not change the result.
func (r *Reader) Ends(ctx context.Context, topic uuid.UUID) (map[int32]int64, error) {
	s, err := r.currentState(ctx, topic)
	if s == nil {
		return nil, err
	}
	return s.Ends, nil
}

// currentState returns a state of a topic's table that was read after the call began, or nil if it has no table.
func (r *Reader) currentState(ctx context.Context, topic uuid.UUID) (*tables.State, error) {
	if _, ok := r.tier.Registry.TableOf(topic); !ok {
		return nil, nil
	}
	calledAt := r.now()
	x, err := r.index(topic)
	if err != nil {
		return nil, err
	}
	if err := x.stateLock.Acquire(ctx, 1); err != nil {
		return nil, context.Cause(ctx)
	}
	defer x.stateLock.Release(1)
	if x.lastState.began <= calledAt {
		began := x.now()
		state, err := x.table.State(ctx)
		if err != nil && !errors.Is(err, chain.ErrNoTable) {
			return nil, fmt.Errorf("%w: %w", partition.ErrRemoteUnavailable, err)
		}
		x.lastState = loadedState{began, state}
	}
	s := x.lastState.state
	if s == nil || s.Deleting() {
		return nil, nil
	}
	return s, nil
}

// CheckFiles implements partition.Remote.
func (r *Reader) CheckFiles(ctx context.Context, ref partition.Ref, from, end int64) error {
	x, err := r.index(ref.ID)
	if err != nil {
		return r.failed(ref, err)
	}
	state, err := x.table.State(ctx)
	if err != nil {
		return r.failed(ref, err)
	}

	faults, err := salvage.Faults(ctx, x.table, state, map[int32]int64{ref.Partition: from})
	for _, f := range faults {
		if len(f.Offsets.Within(from, end)) > 0 {
			return fmt.Errorf("%w: %s: run 'korvet tables repair'", partition.ErrRemote, f)
		}
	}
	if err != nil {
		return r.failed(ref, err)
	}
	return nil
}

// Expire drops a table's cached snapshot, so that the next read loads a new one.
func (r *Reader) Expire(location string) {
	r.mu.Lock()
	x := r.indexes[location]
	r.mu.Unlock()
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.current = nil
	if x.refresh != nil { // it may predate the change, so only its current waiters get the result
		x.refresh.outdated = true
		x.refresh = nil
	}
}
