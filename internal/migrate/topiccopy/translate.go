package topiccopy

// translator computes a group's offsets in the target. It makes two passes over all pieces: find, then count.
type translator struct {
	same      bool            // both topics have the same partition count
	committed map[int32]int64 // by source partition: everything below has been processed
	first     map[int32]int64 // by target partition: the lowest unprocessed offset
	again     map[int32]int64 // by target partition: processed records at or above first
}

func newTranslator(same bool, committed map[int32]int64) *translator {
	return &translator{same: same, committed: committed, first: map[int32]int64{}, again: map[int32]int64{}}
}

// find lowers the group's position to the piece's first unprocessed record. A source partition without a commit counts
// as entirely unprocessed; if the partition count is unchanged, it gets no commit in the target either.
func (t *translator) find(p Piece) {
	processed := p.Offsets.Below(t.committed[p.Source])
	if processed == p.Offsets.Count() {
		return
	}
	at := p.Base + processed
	if first, ok := t.first[p.Target]; !ok || at < first {
		t.first[p.Target] = at
	}
}

// count counts the piece's records that the group will read again: processed records that follow unprocessed ones
// because source partitions were interleaved.
func (t *translator) count(p Piece) {
	first, ok := t.first[p.Target]
	if !ok {
		return
	}
	end := p.Base + p.Offsets.Below(t.committed[p.Source])
	t.again[p.Target] += max(0, end-max(p.Base, first))
}

// positions returns the offsets to commit, given the target partitions' start and end offsets. A fully processed
// partition gets its end offset.
func (t *translator) positions(starts, ends []int64) map[int32]int64 {
	all := map[int32]int64{}
	for n, end := range ends {
		target := int32(n)
		if _, ok := t.committed[target]; t.same && !ok {
			continue
		}
		all[target] = max(end, starts[n])
		if first, ok := t.first[target]; ok {
			all[target] = max(first, starts[n])
		}
	}
	return all
}
