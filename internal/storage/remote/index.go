package remote

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/record/epoch"
)

// snapshot maps the offsets of one table version to data files.
type snapshot struct {
	at           time.Duration // when loading began
	starts, ends map[int32]int64
	// epochs are the leader epochs that the records were written under.
	epochs map[int32]epoch.History
	files  *manifest.Files
	// clusters holds each partition's data files in offset order.
	clusters      map[int32][]cluster
	compactedEnds map[int32]int64 // nil unless the table is compacted
	hidden        []*snapshot     // the same for each kind of hidden files
}

// index caches the latest snapshot of one table. Concurrent refreshes share one read.
type index struct {
	table *tables.Table
	now   func() time.Duration

	mu      sync.Mutex
	current *snapshot
	refresh *refresh
	failing bool // the last refresh failed

	stateLock *semaphore.Weighted // guards lastState; unlike a mutex, waiting for it can be cancelled
	lastState loadedState
}

// refresh is a read of the table's state that is in progress.
type refresh struct {
	began    time.Duration
	done     chan struct{}
	got      *snapshot
	err      error
	outdated bool // the table changed after the read began, so the result is not cached
}

// findIndex is index for a log that has records in its table. A process can learn of a restored topic before its cache
// has the table.
func (r *Reader) findIndex(ctx context.Context, id uuid.UUID) (*index, error) {
	if _, known := r.tier.Registry.TableOf(id); !known {
		_, _, _ = r.tier.Registry.FindTable(ctx, id) // After a failure, the table is still unknown.
	}
	return r.index(id)
}

// index returns the index of a topic's table.
func (r *Reader) index(id uuid.UUID) (*index, error) {
	e, ok := r.tier.Registry.TableOf(id)
	if !ok {
		return nil, fmt.Errorf("%w: no table of topic %s is known", errNoTable, id)
	}
	table := r.tier.Table(e)
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.indexes[e.Location]
	if x == nil || x.table != table {
		if len(r.indexes) >= maxIndexes {
			clear(r.indexes)
		}
		x = &index{table: table, now: r.now, stateLock: semaphore.NewWeighted(1)}
		r.indexes[e.Location] = x
	}
	return x, nil
}

// maxIndexes bounds the cached indexes. At the limit all are dropped, and reloaded on demand.
const maxIndexes = 10_000

// get returns a snapshot that is younger than stale, since engines may have deleted rows. It refreshes in the
// background shortly before that. While the table cannot be read, it returns the last snapshot.
func (x *index) get(ctx context.Context, stale time.Duration) (*snapshot, error) {
	x.mu.Lock()
	s := x.current
	if s == nil {
		x.mu.Unlock()
		return x.renew(ctx, nil)
	}
	age, failing := x.now()-s.at, x.failing
	if x.refresh == nil && age >= stale-stale/4 {
		x.startRefreshLocked()
	}
	x.mu.Unlock()
	if age < stale || failing {
		return s, nil
	}
	if fresh, err := x.renew(ctx, s); err == nil || ctx.Err() != nil {
		return fresh, err
	}
	return s, nil
}

// renew returns a snapshot that was loaded after old.
func (x *index) renew(ctx context.Context, old *snapshot) (*snapshot, error) {
	x.mu.Lock()
	if x.current != old && x.current != nil {
		defer x.mu.Unlock()
		return x.current, nil
	}
	f := x.refresh
	if f == nil {
		f = x.startRefreshLocked()
	}
	x.mu.Unlock()
	select {
	case <-f.done:
		return f.got, f.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// startRefreshLocked reads the table in the background.
func (x *index) startRefreshLocked() *refresh {
	f := &refresh{began: x.now(), done: make(chan struct{})}
	x.refresh = f
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		f.got, f.err = x.read(ctx, f.began)
		x.mu.Lock()
		if !f.outdated {
			x.refresh = nil
			x.failing = f.err != nil
			if f.err == nil {
				x.current = f.got
			}
		}
		x.mu.Unlock()
		close(f.done)
	}()
	return f
}

func (x *index) read(ctx context.Context, began time.Duration) (*snapshot, error) {
	state, err := x.table.State(ctx)
	if err != nil {
		return nil, err
	}
	files, err := x.table.Files(ctx, state)
	if err != nil {
		return nil, err
	}
	hidden, err := x.table.Hidden(ctx, state)
	if err != nil {
		return nil, err
	}
	s := newSnapshot(state, files)
	s.at = began
	s.hidden = []*snapshot{newSnapshot(state, hidden.Tombstones), newSnapshot(state, hidden.Recent)}
	return s, nil
}

// covering returns a snapshot in which the partition's end is above an offset. A cached snapshot that ends earlier may
// predate the commit, so it is refreshed before the offset is reported missing.
func (x *index) covering(
	ctx context.Context, partition int32, offset int64, stale time.Duration,
) (*snapshot, error) {
	calledAt := x.now()
	s, err := x.get(ctx, stale)
	for err == nil && s.ends[partition] <= offset {
		if s.at > calledAt {
			return nil, fmt.Errorf("%w: the table ends at %d, below offset %d",
				errNotCovered, s.ends[partition], offset)
		}
		s, err = x.renew(ctx, s)
	}
	return s, err
}
