package lookup

import (
	"cmp"
	"slices"
)

// runBytes is the memory of a run.
const runBytes = 32

// run is the consecutive offsets [from, to) of a transaction that had no marker when they were read.
type run struct {
	from, to int64
	producer int64
	aborted  bool
}

// runs lists, in offset order, the indexed records that are not committed. A list is never modified.
//
// An open transaction holds back the last stable offset, but not the look-ups: the records that others write after it have
// been acknowledged, and must be found. So a tail goes on to the log's end, and follows the markers itself.
type runs []run

// with returns the list extended by one record. It may modify the last run, so it is only for a list that is being built.
func (list runs) with(offset, producer int64) runs {
	if n := len(list); n > 0 && list[n-1].to == offset && list[n-1].producer == producer {
		list[n-1].to++
		return list
	}
	return append(list, run{from: offset, to: offset + 1, producer: producer})
}

// ended returns the list after some markers, which are in offset order.
func (list runs) ended(markers []marker) runs {
	if len(list) == 0 || len(markers) == 0 {
		return list
	}
	byProducer := map[int64][]marker{}
	for _, m := range markers {
		byProducer[m.ProducerID] = append(byProducer[m.ProducerID], m)
	}

	var rest runs
	for _, r := range list {
		own := byProducer[r.producer]
		next, _ := slices.BinarySearchFunc(own, r.to, func(m marker, offset int64) int { return cmp.Compare(m.offset, offset) })
		if !r.aborted && next < len(own) {
			if own[next].Commit {
				continue
			}
			r.aborted = true
		}
		rest = append(rest, r)
	}
	return rest
}

// from returns the runs that end above an offset.
func (list runs) from(offset int64) runs {
	i, _ := slices.BinarySearchFunc(list, offset+1, func(r run, end int64) int { return cmp.Compare(r.to, end) })
	return list[i:]
}

// at returns the run that has an offset, or nil.
func (list runs) at(offset int64) *run {
	if rest := list.from(offset); len(rest) > 0 && rest[0].from <= offset {
		return &rest[0]
	}
	return nil
}

// openBelow reports whether a run that begins below an offset still awaits its marker.
func (list runs) openBelow(offset int64) bool {
	return slices.ContainsFunc(list, func(r run) bool { return !r.aborted && r.from < offset })
}
