// Package delivery is the state machine that tracks one share group's records in one partition (KIP-932).
//
//	available -> acquired:  a member fetches the record, which raises its delivery count
//	acquired  -> available: the member releases it, or its lock expires
//	acquired  -> done:      it is accepted or rejected, or was released at the delivery limit
//	available -> done:      the log has no deliverable record at that offset
//
// With a dead-letter topic, a rejected or exhausted record waits in a state of its own until it is written there.
//
// The state machine is pure: it does no I/O and reads no clock. A Window is not safe for concurrent use.
package delivery

import (
	"cmp"
	"slices"
	"time"
)

// Rules are the group settings that apply to an event.
type Rules struct {
	LockDuration  time.Duration
	DeliveryLimit int16
	// MaxLocks bounds the records that have been fetched and are not done yet.
	MaxLocks    int64
	Renewable   bool
	DeadLetters bool
}

// state is a record's delivery state. Its value is the letter in the stored form.
type state byte

const (
	available state = 'a'
	acquired  state = 'l' // never stored
	rejected  state = 'r' // waits for the dead-letter topic
	exhausted state = 'x' // likewise, after the delivery limit
	done      state = 'd'
)

// status is everything that is tracked for a record.
type status struct {
	state    state
	count    int16 // deliveries so far
	owner    string
	deadline time.Time // of the owner's lock
}

// span is a range of offsets with the same status.
type span struct {
	first, last int64
	status
	cohort cohort // zero for records that were never delivered, or are done
}

// cohort is the range of offsets that one fetch delivered for the first time, which Kafka calls an in-flight batch.
// Its size decides how many suspect records are delivered together. It is not stored.
type cohort struct{ first, size int64 }

func (s *span) length() int64 { return s.last - s.first + 1 }

func (s *span) awaitsDeadLetter() bool { return s.state == rejected || s.state == exhausted }

// Window holds the offsets from the start offset, below which all are done, to the last one fetched. Adjacent offsets
// that are done form one span, so its size depends only on the records that are not.
type Window struct {
	start        int64
	spans        []span // contiguous from start
	redeliveries int64
	outcomes     Outcomes
}

// Outcomes counts records by how their delivery ended.
type Outcomes struct {
	Accepted, Released, Rejected, Expired int64
	// Exhausted counts the released and expired records that had reached the delivery limit.
	Exhausted int64
}

// New returns a window that delivers from start on.
func New(start int64) *Window { return &Window{start: start} }

// Start returns the share-partition start offset.
func (w *Window) Start() int64 { return w.start }

// end returns the first offset that was never fetched.
func (w *Window) end() int64 {
	if len(w.spans) == 0 {
		return w.start
	}
	return w.spans[len(w.spans)-1].last + 1
}

// Redeliveries counts the deliveries after a record's first, since the start offset was set.
func (w *Window) Redeliveries() int64 { return w.redeliveries }

// TakeOutcomes returns the outcomes since the previous call.
func (w *Window) TakeOutcomes() (o Outcomes) {
	o, w.outcomes = w.outcomes, Outcomes{}
	return o
}

// InFlight counts the acquired records.
func (w *Window) InFlight() int64 { return w.count(func(s *span) bool { return s.state == acquired }) }

// pending counts the fetched records that are not done.
func (w *Window) pending() int64 { return w.count(func(s *span) bool { return s.state != done }) }

func (w *Window) count(match func(*span) bool) (n int64) {
	for i := range w.spans {
		if s := &w.spans[i]; match(s) {
			n += s.length()
		}
	}
	return n
}

// Lag counts the offsets of a log that are not done.
func (w *Window) Lag(logStart, logEnd int64) int64 {
	lag := max(logEnd-max(w.start, logStart), 0)
	for i := range w.spans {
		if s := &w.spans[i]; s.state == done {
			lag -= max(min(s.last+1, logEnd)-max(s.first, logStart), 0)
		}
	}
	return lag
}

// SkipTo gives up the records below the log start. Those that wait for the dead-letter topic still go there.
func (w *Window) SkipTo(logStart int64) (changed bool) {
	if logStart <= w.start {
		return false
	}
	w.extend(logStart)
	w.update(w.start, logStart-1, func(s *span) {
		if !s.awaitsDeadLetter() && s.state != done {
			s.status, changed = status{state: done}, true
		}
	})
	w.normalize()
	return changed
}

// Truncate forgets the offsets from end on, whose records the log has lost.
func (w *Window) Truncate(end int64) {
	w.spans = w.spans[:w.split(end)]
	w.start = min(w.start, end)
}

// extend adds the offsets below end as available.
func (w *Window) extend(end int64) {
	if from := w.end(); from < end {
		w.spans = append(w.spans, span{first: from, last: end - 1, status: status{state: available}})
	}
}

// find returns the index of the first span that ends at or after offset.
func (w *Window) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(w.spans, offset, func(s span, o int64) int { return cmp.Compare(s.last, o) })
	return i
}

// split makes offset the first of its span, and returns the number of spans before it.
func (w *Window) split(offset int64) int {
	i := w.find(offset)
	if i == len(w.spans) || w.spans[i].first >= offset {
		return i
	}
	w.spans = slices.Insert(w.spans, i, w.spans[i])
	w.spans[i].last, w.spans[i+1].first = offset-1, offset
	return i + 1
}

// update calls change for the spans that cover exactly the window's offsets from first to last.
func (w *Window) update(first, last int64, change func(*span)) {
	from := w.split(first)
	to := w.split(last + 1)
	for i := from; i < to; i++ {
		change(&w.spans[i])
	}
}

// normalize merges equal neighbours, moves the start offset past what is done, and drops the offsets at the end that
// were never delivered. Every event ends with it.
func (w *Window) normalize() {
	merged := w.spans[:0]
	for _, s := range w.spans {
		if s.count == 0 {
			s.cohort = cohort{}
		}

		switch n := len(merged); {
		case n == 0 && s.state == done:
			w.start = s.last + 1
		case n > 0 && merged[n-1].status == s.status && merged[n-1].cohort == s.cohort:
			merged[n-1].last = s.last
		default:
			merged = append(merged, s)
		}
	}
	if n := len(merged); n > 0 && merged[n-1].status == (status{state: available}) {
		merged = merged[:n-1]
	}
	clear(w.spans[len(merged):])
	w.spans = merged
}
