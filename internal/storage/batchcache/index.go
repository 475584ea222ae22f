package batchcache

import (
	"slices"
	"sort"
	"sync"
)

// index holds one log's entries of one encoding. They are sorted by offset and do not overlap.
type index struct {
	mu      *sync.RWMutex // the log's
	entries []*entry
	// reached is the highest offset at which a load has ended, even if its entry is gone. It is guarded by Cache.mu.
	reached int64
}

// from returns the entries that end above an offset. x may be nil.
func (x *index) from(offset int64) []*entry {
	if x == nil {
		return nil
	}
	return x.entries[sort.Search(len(x.entries), func(i int) bool { return x.entries[i].next > offset }):]
}

// holding returns the entry that covers an offset, or nil.
func (x *index) holding(offset int64) *entry {
	if rest := x.from(offset); len(rest) > 0 && rest[0].from <= offset {
		return rest[0]
	}
	return nil
}

// insert adds an entry, unless it overlaps another.
func (x *index) insert(e *entry) bool {
	at := len(x.entries)
	if at > 0 && x.entries[at-1].next > e.from {
		at -= len(x.from(e.from))
		if x.entries[at].from < e.next {
			return false
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.entries = slices.Insert(x.entries, at, e)
	e.index = x
	return true
}

func (x *index) remove(e *entry) {
	at := 0
	if x.entries[0] != e {
		at = len(x.entries) - len(x.from(e.from))
	}
	x.cut(at, at+1)
}

// removeBelow removes and returns the entries that begin below an offset.
func (x *index) removeBelow(offset int64) []*entry {
	n := 0
	for n < len(x.entries) && x.entries[n].from < offset {
		n++
	}
	removed := slices.Clone(x.entries[:n])
	x.cut(0, n)
	return removed
}

// cut removes entries[i:j]. Removing the oldest is the usual case, and moves nothing.
func (x *index) cut(i, j int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case j-i == len(x.entries):
		x.entries = nil
	case i == 0:
		clear(x.entries[:j])
		x.entries = x.entries[j:]
	default:
		x.entries = slices.Delete(x.entries, i, j)
	}
}
