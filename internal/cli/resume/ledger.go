package resume

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Outcome is what became of a record.
type Outcome uint8

// The outcomes.
const (
	Stored Outcome = iota
	Refused
	InDoubt
)

// Ledger follows the records of one run. It holds only those that are not known to be stored. It is safe for concurrent
// use.
type Ledger struct {
	start Point

	mu      sync.Mutex
	closed  bool
	last    int64 // the number of the last record that was begun
	slots   []entry
	free    []int // positions in slots
	refused []int64
	offsets map[int32]int64
	inDoubt map[int32]bool // partitions whose offset must stay below a record that may be stored
}

// entry is a record in flight, or the zero value. It has a copy of the fields, because the client owns the record.
type entry struct {
	number, timestamp int64
	key, value        []byte
}

// NewLedger begins a run at a point without unknown records. ends are the partitions' end offsets, as far as known.
func NewLedger(start Point, ends map[int32]int64) *Ledger {
	l := &Ledger{start: start, offsets: map[int32]int64{}, inDoubt: map[int32]bool{}}
	maps.Copy(l.offsets, ends)
	return l
}

// Begin notes a record, which has its timestamp, before it is sent. Numbers must ascend. After Close it returns false,
// and the record must not be sent, since the next run will send it.
func (l *Ledger) Begin(number int64, r *kgo.Record) (slot int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return 0, false
	}

	slot = len(l.slots)
	if last := len(l.free) - 1; last >= 0 {
		slot = l.free[last]
		l.free = l.free[:last]
	} else {
		l.slots = append(l.slots, entry{})
	}

	l.slots[slot] = entry{number: number, timestamp: r.Timestamp.UnixMilli(), key: r.Key, value: r.Value}
	l.last = number
	return slot, true
}

// End notes a record's outcome. A partition's records must end in their order.
func (l *Ledger) End(slot int, r *kgo.Record, outcome Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case outcome == InDoubt:
		l.inDoubt[r.Partition] = true
		return
	case outcome == Refused:
		l.refused = append(l.refused, l.slots[slot].number)
	case !l.inDoubt[r.Partition] && r.Offset >= 0:
		// The search must begin after this record, or it could be taken for an equal one that is missing.
		l.offsets[r.Partition] = r.Offset + 1
	}

	l.slots[slot] = entry{}
	l.free = append(l.free, slot)
}

// Close returns the point that this run and the earlier ones have reached.
func (l *Ledger) Close() Point {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true

	p := Point{Topic: l.start.Topic, Records: max(l.start.Records, l.last), Offsets: maps.Clone(l.offsets)}
	reached, _ := slices.BinarySearch(l.start.Missing, l.last+1)
	p.Missing = slices.Concat(l.refused, l.start.Missing[reached:])
	slices.Sort(p.Missing)
	for len(p.Missing) > 0 && p.Missing[len(p.Missing)-1] == p.Records {
		p.Missing = p.Missing[:len(p.Missing)-1]
		p.Records--
	}

	for _, e := range l.slots {
		if e.number != 0 {
			p.Unknown = append(p.Unknown, Unknown{Number: e.number, Timestamp: e.timestamp, Digest: digest(e.key, e.value)})
		}
	}
	slices.SortFunc(p.Unknown, func(a, b Unknown) int { return cmp.Compare(a.Number, b.Number) })
	return p
}
