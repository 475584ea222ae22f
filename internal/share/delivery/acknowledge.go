package delivery

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// The errors of acknowledgements. Package api maps each to its Kafka error code.
var (
	ErrInvalidAck  = errors.New("invalid acknowledgement")
	ErrRecordState = errors.New("invalid record state")
)

// The acknowledgement types, as the protocol numbers them.
const (
	Gap     int8 = iota // the offset has no record
	Accept              // the record was processed
	Release             // it may be delivered again
	Reject              // it cannot be processed
	Renew               // it is still being processed (KIP-1222)
)

// Ack acknowledges a range of offsets with one type for all, or one for each.
type Ack struct {
	First, Last int64
	Types       []int8
}

// CheckAcks validates acknowledgements without regard to a window. renew says whether the request may renew locks.
func CheckAcks(acks []Ack, renew bool) error {
	last := int64(-1)
	for _, a := range acks {
		switch {
		case a.First > a.Last || a.First <= last || a.Last == math.MaxInt64:
			return fmt.Errorf("%w: offsets %d to %d are not in ascending order", ErrInvalidAck, a.First, a.Last)
		case len(a.Types) != 1 && int64(len(a.Types)) != a.Last-a.First+1:
			return fmt.Errorf("%w: %d types for offsets %d to %d", ErrInvalidAck, len(a.Types), a.First, a.Last)
		}
		for _, t := range a.Types {
			forbiddenRenewal := t == Renew && !renew
			if t < Gap || t > Renew || forbiddenRenewal {
				return fmt.Errorf("%w: type %d is not allowed in this request", ErrInvalidAck, t)
			}
		}
		last = a.Last
	}
	return nil
}

// eachRange calls f for every longest range of one type, until it fails. It skips the offsets below start.
func eachRange(acks []Ack, start int64, f func(first, last int64, kind int8) error) error {
	for _, a := range acks {
		for i, j := 0, 0; i < len(a.Types); i = j {
			for j < len(a.Types) && a.Types[j] == a.Types[i] {
				j++
			}
			first, last := max(a.First+int64(i), start), a.First+int64(j)-1
			if j == len(a.Types) {
				last = a.Last
			}
			if first > last {
				continue
			}
			if err := f(first, last, a.Types[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Acknowledge applies all of a member's acknowledgements or none. They must have passed CheckAcks. As in Kafka, those
// below the start offset succeed without effect.
func (w *Window) Acknowledge(now time.Time, r Rules, member string, acks []Ack) error {
	err := eachRange(acks, w.start, func(first, last int64, kind int8) error {
		if kind == Renew && !r.Renewable {
			return fmt.Errorf("%w: share.renew.acknowledge.enable is false for the group", ErrRecordState)
		}
		return w.checkOwner(member, first, last, kind)
	})
	if err != nil {
		return err
	}
	defer w.normalize()
	return eachRange(acks, w.start, func(first, last int64, kind int8) error {
		w.update(first, last, func(s *span) { w.apply(now, r, s, kind) })
		return nil
	})
}

func (w *Window) checkOwner(member string, first, last int64, kind int8) error {
	switch {
	case len(w.spans) == 0:
		return fmt.Errorf("%w: no record is acquired", ErrRecordState)
	case last >= w.end():
		return fmt.Errorf("%w: offset %d is beyond the acquired records", ErrInvalidAck, last)
	}
	for i := w.find(first); i < len(w.spans) && w.spans[i].first <= last; i++ {
		switch s := &w.spans[i]; {
		case s.state == done && kind == Gap: // the broker has seen the gap itself
		case s.state != acquired:
			return fmt.Errorf("%w: offset %d is not acquired; its lock may have expired",
				ErrRecordState, max(s.first, first))
		case s.owner != member:
			return fmt.Errorf("%w: offset %d is acquired by another member", ErrRecordState, max(s.first, first))
		}
	}
	return nil
}

func (w *Window) apply(now time.Time, r Rules, s *span, kind int8) {
	switch kind {
	case Gap:
		s.status = status{state: done}
	case Accept:
		w.outcomes.Accepted += s.length()
		s.status = status{state: done}
	case Release:
		w.outcomes.Released += s.length()
		w.unlock(r, s)
	case Reject:
		w.outcomes.Rejected += s.length()
		s.fail(r, rejected)
	case Renew:
		s.deadline = now.Add(r.LockDuration)
	}
}

// unlock ends a delivery that had no verdict.
func (w *Window) unlock(r Rules, s *span) {
	if s.count < r.DeliveryLimit {
		s.status = status{state: available, count: s.count}
		return
	}
	w.outcomes.Exhausted += s.length()
	s.fail(r, exhausted)
}

// fail stops delivering the records.
func (s *span) fail(r Rules, cause state) {
	if r.DeadLetters {
		s.status = status{state: cause, count: s.count}
	} else {
		s.status = status{state: done}
	}
}

// ReleaseAll releases a member's records, and reports whether it had any.
func (w *Window) ReleaseAll(r Rules, member string) bool {
	n := w.unlockAll(r, func(s *span) bool { return s.owner == member })
	w.outcomes.Released += n
	return n > 0
}

// Expire releases the records whose locks have ended, and reports whether there were any.
func (w *Window) Expire(now time.Time, r Rules) bool {
	n := w.unlockAll(r, func(s *span) bool { return !s.deadline.After(now) })
	w.outcomes.Expired += n
	return n > 0
}

func (w *Window) unlockAll(r Rules, match func(*span) bool) (records int64) {
	for i := range w.spans {
		if s := &w.spans[i]; s.state == acquired && match(s) {
			records += s.length()
			w.unlock(r, s)
		}
	}
	w.normalize()
	return records
}

// Deadline returns when the next lock ends, or zero if there is none.
func (w *Window) Deadline() (first time.Time) {
	for i := range w.spans {
		if s := &w.spans[i]; s.state == acquired && (first.IsZero() || s.deadline.Before(first)) {
			first = s.deadline
		}
	}
	return first
}

// Failed is a range of records that wait for the dead-letter topic.
type Failed struct {
	First, Last int64
	Count       int16
	Rejected    bool // by a member; otherwise they reached the delivery limit
}

// Failed lists the records that wait for the dead-letter topic, in ascending order.
func (w *Window) Failed() (list []Failed) {
	for i := range w.spans {
		if s := &w.spans[i]; s.awaitsDeadLetter() {
			list = append(list, Failed{s.first, s.last, s.count, s.state == rejected})
		}
	}
	return list
}

// Archive marks the records of a result of Failed as done, as far as they lie below end.
func (w *Window) Archive(list []Failed, end int64) {
	for _, f := range list {
		if f.First < end {
			w.update(f.First, min(f.Last, end-1), func(s *span) { s.status = status{state: done} })
		}
	}
	w.normalize()
}
