package retryorder

import (
	"cmp"
	"slices"
	"time"
)

const (
	// retryWithin is how long after a refusal was written a client may still send batches without knowing of it. It
	// also exceeds the clients' longest default pause before a retry, which is one second.
	retryWithin = 2 * time.Second
	// maxLag is how far a client that does retry may be behind in reading its responses.
	maxLag = 30 * time.Second
	// forgetAfter is how long a stream waits for retries, which may have gone to another broker, or stays unordered.
	forgetAfter = time.Minute
)

type state int

const (
	flowing         state = iota // no refused record is outstanding
	awaitingRetries              // only batches that continue the ledger are admitted
	unordered                    // the client has not retried, so refusing more batches would only lose them
	hungUp                       // refused records could not be remembered, so nothing more is admitted
)

// stream is the batches of one connection for one partition. It is guarded by Connection.mu.
type stream struct {
	conn *Connection
	key  Key

	state  state
	ledger *ledger     // while awaitingRetries
	cause  error       // when hungUp
	expiry *time.Timer // ends awaitingRetries and unordered

	admitted    int64
	inFlight    int
	firstFailed *Attempt   // among those in flight, until they have all ended
	refused     []*Attempt // of those, the ones that have ended
}

// retryDue reports whether a batch overtakes a refusal that its client may or may not have seen, and by when the
// retry would arrive.
func (s *stream) retryDue(ids []recordID, sent time.Time) (deadline time.Time, doubtful bool) {
	if s.state != awaitingRetries {
		return time.Time{}, false
	}

	_, overtaken := s.ledger.follow(ids)
	if overtaken == nil || !overtaken.answeredBy(sent) || overtaken.restampedAs(ids) || s.mayLag(ids, overtaken) {
		return time.Time{}, false
	}
	deadline = overtaken.answeredAt.Add(retryWithin)
	return deadline, sent.Before(deadline)
}

// mayLag reports whether a client that retries may not have read a refusal yet, as on a busy machine. Refusing its batch
// settles that: responses arrive in order, so once this batch returns, the client has read the earlier refusal too.
func (s *stream) mayLag(ids []recordID, refusal *Attempt) bool {
	recent := time.Since(refusal.answeredAt) < maxLag
	return s.conn.retries && recent && s.lastRefusalSeen(ids).Before(refusal.answeredAt)
}

// lastRefusalSeen returns when the latest refusal of any of these records was written, or the zero time.
func (s *stream) lastRefusalSeen(ids []recordID) (last time.Time) {
	if s.state != awaitingRetries {
		return last
	}

	for _, id := range ids {
		number, known := s.ledger.numbers[id]
		if !known {
			continue
		}
		if refusal := s.ledger.refusals[number]; refusal != nil && refusal.answeredAt.After(last) {
			last = refusal.answeredAt
		}
	}
	return last
}

// begin admits or refuses a batch. It needs the ids only while it awaits retries.
func (s *stream) begin(a *Attempt, ids []recordID, sent time.Time) error {
	a.stream = s
	switch s.state {
	case hungUp:
		return s.cause
	case awaitingRetries:
		a.err = s.checkRetry(a, ids, sent)
	}

	if a.err != nil {
		a.raw = original{}
		if s.keep(a, ids) {
			s.remember(a)
		}
		return a.err
	}

	s.admitted++
	s.inFlight++
	a.number = s.admitted
	return nil
}

// checkRetry compares a batch with the ledger, and returns an error if it must wait for the retry of another.
func (s *stream) checkRetry(a *Attempt, ids []recordID, sent time.Time) error {
	next, overtaken := s.ledger.follow(ids)
	switch {
	case overtaken == nil && next < s.ledger.size():
		a.ledger = s.ledger
		a.from, a.to = s.ledger.next, next
		s.ledger.next = next
		s.expireLater()
	case overtaken == nil: // every refused record is back
		s.forget()
	case overtaken.answeredBy(sent) && overtaken.restampedAs(ids):
		s.forget()
	case s.mayLag(ids, overtaken):
		return overtaken.err
	case overtaken.answeredBy(sent.Add(-2 * retryWithin)): // in so long a pause, it may have retried elsewhere
		s.forget()
	case overtaken.answeredBy(sent.Add(-retryWithin)): // it has kept sending, but not the refused record
		s.giveUp()
	default:
		return overtaken.err
	}
	return nil
}

// keep stores the ids in a refused batch, and reports whether it did. It hangs up if there is no room for them.
func (s *stream) keep(a *Attempt, ids []recordID) bool {
	if len(ids) == 0 {
		return false
	}
	if !s.conn.guard.reserve(len(ids)) {
		s.forget()
		s.state, s.cause = hungUp, a.err
		go s.conn.hangUp()
		return false
	}

	a.ids, a.first = ids, ids[0]
	return true
}

// remember moves the ids that a batch has kept to the ledger.
func (s *stream) remember(a *Attempt) {
	ids := a.ids
	a.ids = nil
	if s.state == hungUp || s.conn.ctx.Err() != nil {
		s.conn.guard.release(len(ids))
		return
	}

	if s.state != awaitingRetries {
		s.state, s.ledger = awaitingRetries, newLedger()
	}
	known := s.ledger.add(a, ids)
	s.conn.guard.release(known)
	s.expireLater()
}

// end takes a batch out of flight.
func (s *stream) end(a *Attempt) {
	a.ended = true
	a.ledger = nil
	a.raw = original{}
	s.inFlight--
	if s.inFlight == 0 && s.firstFailed != nil {
		s.settle()
	}
	s.removeIfIdle()
}

// settle enters the refused batches into the ledger in the order of their arrival. They can end in any order.
func (s *stream) settle() {
	slices.SortFunc(s.refused, func(a, b *Attempt) int { return cmp.Compare(a.number, b.number) })
	if s.state == awaitingRetries && len(s.refused) > 0 { // they were retries, and are due again
		s.ledger.next = s.refused[0].from
	}
	for _, a := range s.refused {
		s.remember(a)
	}

	s.firstFailed, s.refused = nil, nil
	s.conn.settled.Broadcast()
}

// giveUp stops keeping the order for a while.
func (s *stream) giveUp() {
	if s.state == awaitingRetries {
		s.forget()
		s.state = unordered
		s.expireLater()
	}
}

// forget stops expecting retries.
func (s *stream) forget() {
	if s.ledger != nil {
		s.conn.guard.release(int(s.ledger.size()))
		s.ledger = nil
	}
	if s.expiry != nil {
		s.expiry.Stop()
	}
	if s.state != hungUp {
		s.state = flowing
	}
}

func (s *stream) expireLater() {
	if s.expiry == nil {
		s.expiry = time.AfterFunc(forgetAfter, s.expire)
		return
	}
	s.expiry.Reset(forgetAfter)
}

func (s *stream) expire() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.forget()
	s.removeIfIdle()
}

func (s *stream) removeIfIdle() {
	idle := s.state == flowing && s.inFlight == 0
	if idle && s.conn.streams[s.key] == s {
		delete(s.conn.streams, s.key)
	}
}
