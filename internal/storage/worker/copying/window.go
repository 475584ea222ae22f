package copying

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// maxObjects bounds the objects of a window, and so its memory: about 200 bytes each.
const maxObjects = 1 << 15

// window selects the L0 objects of one round: the oldest whose needed bytes fit a limit. It holds nothing per
// reference. Its methods are safe for concurrent use.
type window struct {
	limit int64

	mu      sync.Mutex
	extents map[l0ref.Object]*extent
	bytes   int64
	added   int64
	cutoff  uint64 // no object is added at or above this rank
}

// extent is the part of an object that covers a round's references to it.
type extent struct {
	object   l0ref.Object
	from, to int64
	// rank and order are those of the object's first reference. The lowest pair is that of some partition's first
	// reference, and its object always stays, so every round makes progress.
	rank  uint64
	order int64

	position int64 // in the spill file
	start    sync.Once
	done     chan struct{}
	err      error
}

func newWindow(limit int64) *window {
	return &window{limit: limit, extents: map[l0ref.Object]*extent{}, cutoff: math.MaxUint64}
}

// add includes a reference and reports whether later ones of its partition may still fit. rank says how new the reference
// is, and must not fall within a partition. Lower ranks are preferred.
func (w *window) add(ref l0ref.Ref, rank uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	e := w.extents[ref.Object]
	if e == nil {
		if rank >= w.cutoff {
			return false
		}
		e = &extent{object: ref.Object, from: ref.Position, to: ref.Position, rank: math.MaxUint64}
		w.extents[ref.Object] = e
	}
	w.added++
	if rank < e.rank {
		e.rank, e.order = rank, w.added
	}
	w.bytes -= e.to - e.from
	e.from, e.to = min(e.from, ref.Position), max(e.to, ref.End())
	w.bytes += e.to - e.from
	if w.bytes-w.limit > w.limit/8 || len(w.extents) > maxObjects+maxObjects/8 { // the slack makes sorting rare
		w.shrink()
	}
	return true
}

// shrink drops the newest objects beyond the limits, and returns the others in order. The caller has exclusive access.
func (w *window) shrink() []*extent {
	list := slices.SortedFunc(maps.Values(w.extents), func(a, b *extent) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.order, b.order))
	})
	for n := len(list); n > 1 && (w.bytes > w.limit || n > maxObjects); n-- {
		last := list[n-1]
		delete(w.extents, last.object)
		list = list[:n-1]
		w.bytes -= last.to - last.from
		// Other partitions' references to the object may rank a little lower. They must not bring a part of it back,
		// or the next round would download it again.
		w.cutoff = min(last.rank, list[n-2].rank+1)
	}
	return list
}
