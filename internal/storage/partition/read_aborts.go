package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Abort is an aborted transaction.
type Abort = redisstream.Abort

// maxRecentAborts bounds the aborts that a partition keeps in memory.
const maxRecentAborts = 128

// recentAborts is the end of the abort index, so that tailing consumers need no command. Snapshots share the array, so
// its elements never change.
type recentAborts struct {
	from int64 // list has every abort with a marker at or after this offset
	list []Abort
}

// add records the aborts of a committed group.
func (r *recentAborts) add(g *appendGroup) {
	for i := range g.items {
		if m := g.items[i].marker; m != nil && m.Abort != nil {
			r.list = append(r.list, *m.Abort)
		}
	}
	if excess := len(r.list) - maxRecentAborts; excess > 0 {
		r.from = max(r.from, r.list[excess-1].Marker+1)
		r.list = r.list[excess:]
	}
}

// find returns the aborts that a read may encounter, and whether that list is complete.
func (r *recentAborts) find(req *ReadRequest) (list []Abort, complete bool) {
	if !req.Committed {
		return nil, true
	}
	i, _ := slices.BinarySearchFunc(r.list, req.Offset, func(a Abort, o int64) int { return cmp.Compare(a.Marker, o) })
	return r.list[i:], req.Offset >= r.from
}

// findAborts returns the aborts that a read from Redis may encounter. If there are very many, it lowers the snapshot's
// end.
func (r *logReader) findAborts(ctx context.Context, s *snapshot, req *ReadRequest) ([]Abort, error) {
	if list, complete := s.aborts.find(req); complete {
		return list, nil
	}
	list, covered, err := r.env.localStore.Aborts(ctx, r.keys, req.Offset, s.high)
	switch {
	case err == nil:
		s.high = covered
		return list, nil
	case errors.Is(err, redisstream.ErrNotLocal):
		registry, err := r.reload(ctx)
		if err != nil {
			return nil, err
		}
		return nil, &tieredError{registry}
	case errors.Is(err, redisstream.ErrUnsupportedEntry):
		if r.lastCorrupt.Swap(req.Offset+1) != req.Offset+1 {
			r.logger.Error("cannot read the abort index: read_committed consumers get CORRUPT_MESSAGE",
				"offset", req.Offset, "error", err)
		}
		return nil, fmt.Errorf("%w: %w", ErrCorruptValue, err)
	}
	return nil, readError(err)
}

// listAborts sets the aborts of an assembled response, and ends it before it passes one's marker without holding it.
//
// A consumer drops a producer's batches from a listed abort until it sees the marker, so it would drop committed ones
// too. A marker can be missing because the batches come from several sources: the cache may still have records whose
// marker has been compacted, or has left Redis for the table, which stores none. The consumer's next request begins
// after those records, and no longer lists their abort.
func (res *PinnedResult) listAborts(candidates []Abort) {
	res.Aborted = abortsIn(res.Batches.Parts, candidates)
	if len(res.Aborted) == 0 {
		return
	}

	size, next := untilMissingMarker(res.Batches.Parts, res.Aborted)
	if size < res.Batches.Len() {
		res.Batches.Truncate(size)
		res.Next = next
		res.Aborted = abortsIn(res.Batches.Parts, candidates)
	}
}

// untilMissingMarker returns the bytes of the batches before the first marker that is missing among them, and the offset
// after those batches. That includes the first batch, since each of the aborts has a batch at or before its marker.
func untilMissingMarker(parts iter.Seq[[]byte], aborts []Abort) (size int, next int64) {
	due := slices.SortedFunc(slices.Values(aborts), func(a, b Abort) int { return cmp.Compare(a.Marker, b.Marker) })
	for batches := range parts {
		for h, ok := batch.Peek(batches); ok; h, ok = batch.Peek(batches) {
			if len(due) > 0 && h.LastOffset >= due[0].Marker {
				isMarker := h.BaseOffset == due[0].Marker && batch.TxnOf(batches).ProducerID == due[0].ProducerID
				if !isMarker {
					return size, next
				}
				due = due[1:]
			}

			size += h.Size
			next = h.LastOffset + 1
			batches = batches[h.Size:]
		}
	}
	return size, next
}

// abortsIn returns the candidates that have records or their marker among the batches. No other may be listed: a client
// that never sees an abort's marker drops the producer's later transactions too.
func abortsIn(parts iter.Seq[[]byte], candidates []Abort) (found []Abort) {
	if len(candidates) == 0 {
		return nil
	}
	set := redisstream.NewAbortSet(candidates)
	listed := map[int64]bool{}
	for batches := range parts {
		for h, ok := batch.Peek(batches); ok; h, ok = batch.Peek(batches) {
			txn := batch.TxnOf(batches)
			a, aborted := set.Find(txn.ProducerID, h.BaseOffset)
			if txn.Transactional && aborted && !listed[a.Marker] {
				found = append(found, a)
				listed[a.Marker] = true
			}
			batches = batches[h.Size:]
		}
	}
	return found
}
