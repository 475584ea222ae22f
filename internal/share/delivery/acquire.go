package delivery

import (
	"slices"
	"time"
)

// maxOvershoot bounds how far a fetch may exceed its limits in order to finish a batch.
const maxOvershoot = 10_000

// Run is a range of offsets that all hold a deliverable record.
type Run struct {
	First, Last int64
	// Whole marks a batch that should not be divided between members.
	Whole bool
}

// Extent is what one read of the log found in the offsets from From up to, but not including, To.
type Extent struct {
	From, To int64
	Runs     []Run // ascending; they may begin before From
}

// Demand is a member's request for records.
type Demand struct {
	Member     string
	MaxRecords int64
	// Strict forbids exceeding MaxRecords to finish a batch (KIP-1206).
	Strict bool
	// Continued is set if the same fetch has already acquired records of this partition.
	Continued bool
}

// Acquired is a range of records that a member has locked.
type Acquired struct {
	First, Last int64
	Count       int16 // deliveries, including this one
}

// Records counts the records of acquired ranges.
func Records(list []Acquired) (n int64) {
	for _, a := range list {
		n += a.Last - a.First + 1
	}
	return n
}

// Next returns the first offset at or after from that may be acquired. ok is false if the lock limit allows none.
func (w *Window) Next(from int64, r Rules) (offset int64, ok bool) {
	for i := w.find(from); i < len(w.spans); i++ {
		if s := &w.spans[i]; s.state == available {
			return max(s.first, from), true
		}
	}
	return w.end(), from <= w.end() && w.pending() < r.MaxLocks
}

// acquisition is the progress of one call of Acquire.
type acquisition struct {
	Demand
	rules Rules
	fresh int64 // the first offset that was never fetched
	room  int64 // how many more of those the lock limit allows
	taken []Acquired
	// isolated is the cohort of the suspect record with which the acquisition began, or zero.
	isolated cohort
}

// Acquire locks available records of an extent for a member. The offsets without a record that it passes become done.
// more reports that the member could take records beyond the extent.
func (w *Window) Acquire(now time.Time, r Rules, d Demand, e Extent) (taken []Acquired, more bool) {
	a := acquisition{Demand: d, rules: r, fresh: w.end(), room: r.MaxLocks - w.pending()}
	if e.From > a.fresh { // the window shrank during the read
		return nil, false
	}
	w.extend(e.To)
	defer func() {
		w.formCohort(d, a.taken)
		w.normalize()
	}()

	runs := e.Runs
	for at := max(e.From, w.start); at < e.To; {
		s := w.spans[w.find(at)]
		for len(runs) > 0 && runs[0].Last < at {
			runs = runs[1:]
		}
		last, next := min(s.last, e.To-1), status{state: done}
		switch {
		case s.state != available:
			at = last + 1
			continue
		case len(runs) == 0:
		case runs[0].First > at:
			last = min(last, runs[0].First-1)
		default:
			n := a.take(at, min(last, runs[0].Last)-at+1, &s, runs[0].Whole)
			if n == 0 {
				return a.taken, false
			}
			last, next = at+n-1, status{acquired, s.count + 1, d.Member, now.Add(r.LockDuration)}
			if s.count > 0 {
				w.redeliveries += n
			}
		}
		w.update(at, last, func(s *span) { s.status = next })
		at = last + 1
	}
	return a.taken, a.MaxRecords > 0 && a.isolated.size == 0
}

// formCohort groups the records that a member has just received for the first time.
func (w *Window) formCohort(d Demand, taken []Acquired) {
	taken = slices.DeleteFunc(slices.Clone(taken), func(a Acquired) bool { return a.Count > 1 })
	if len(taken) == 0 {
		return
	}
	isNew := func(s *span) bool { return s.state == acquired && s.owner == d.Member && s.count == 1 }

	// A fetch may need several reads of the log.
	first := taken[0].First
	if d.Continued && first > w.start {
		if previous := &w.spans[w.find(first-1)]; isNew(previous) {
			first = max(previous.cohort.first, w.start)
		}
	}

	last := taken[len(taken)-1].Last
	w.update(first, last, func(s *span) {
		if isNew(s) {
			s.cohort = cohort{first, last - first + 1}
		}
	})
}

// take acquires up to n records of a span from first on, and returns how many.
func (a *acquisition) take(first, n int64, s *span, whole bool) int64 {
	count := s.count
	limit := a.MaxRecords
	if first >= a.fresh {
		limit = min(limit, a.room)
	}

	switch {
	case limit <= 0:
		return 0
	case a.isolated.size > 0:
		if s.cohort != a.isolated || a.isLastDelivery(count) {
			return 0
		}
		n = min(n, limit)
	case a.suspect(count):
		if a.Continued || len(a.taken) > 0 {
			return 0
		}
		a.isolated = s.cohort
		a.MaxRecords = min(limit, a.suspectsPerFetch(s))
		n = min(n, a.MaxRecords)
	case whole && !a.Strict:
		n = min(n, limit+maxOvershoot)
	default:
		n = min(n, limit)
	}
	a.MaxRecords -= n
	if first >= a.fresh {
		a.room -= n
	}
	if i := len(a.taken) - 1; i >= 0 && a.taken[i].Last+1 == first && a.taken[i].Count == count+1 {
		a.taken[i].Last += n
	} else {
		a.taken = append(a.taken, Acquired{first, first + n - 1, count + 1})
	}
	return n
}

// suspectCount is the delivery count from which records are delivered in ever smaller groups. A record that makes its
// consumer fail would otherwise take its neighbours to the delivery limit with it. Kafka does the same.
func (a *acquisition) suspectCount() int16 { return max(2, (a.rules.DeliveryLimit+1)/2) }

func (a *acquisition) suspect(count int16) bool { return count >= a.suspectCount() }

func (a *acquisition) isLastDelivery(count int16) bool { return count+1 >= a.rules.DeliveryLimit }

// suspectsPerFetch returns the size of a fetch that begins with a suspect span: half of its cohort, and half as many
// with each further delivery. The last delivery is of a single record.
func (a *acquisition) suspectsPerFetch(s *span) int64 {
	if a.isLastDelivery(s.count) {
		return 1
	}
	return max(1, s.cohort.size>>(s.count-a.suspectCount()+1))
}

// Undo takes back an acquisition that was never sent to the member, so that it does not count as a delivery.
func (w *Window) Undo(member string, taken []Acquired) {
	for _, a := range taken {
		w.update(a.First, a.Last, func(s *span) {
			if s.state != acquired || s.owner != member || s.count != a.Count {
				return
			}
			s.status = status{state: available, count: s.count - 1}
			if s.count > 0 {
				w.redeliveries -= s.length()
			}
		})
	}
	w.normalize()
}
