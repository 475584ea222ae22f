package retryorder

import "time"

// Attempt is one batch on its way to the log. It is safe for concurrent use.
type Attempt struct {
	stream *stream
	number int64   // its position among the stream's admitted batches
	from   int32   // the ledger's next record when it was admitted
	to     int32   // the one after its own records
	ledger *ledger // that these numbers belong to
	raw    original
	ended  bool

	// The other fields are set if it is refused.
	err        error
	ids        []recordID // until they are in the ledger
	first      recordID
	answeredAt time.Time // when the response was written
}

// Blocked returns the error of an earlier batch that has failed since Begin. This one must then not be appended.
func (a *Attempt) Blocked() error {
	c := a.stream.conn
	c.mu.Lock()
	defer c.mu.Unlock()

	if failed := a.stream.firstFailed; failed != nil && failed.number < a.number {
		return failed.err
	}
	return nil
}

// Failed blocks the later batches. It is quick, so that the log can call it before it turns to the next batch.
func (a *Attempt) Failed(err error) {
	s := a.stream
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if a.ended {
		return
	}

	a.err = err
	oldest := s.firstFailed == nil || a.number < s.firstFailed.number
	if oldest && s.state != unordered {
		s.firstFailed = a
	}
}

// Finish ends a batch that the client will not send again, because it was appended or is invalid.
func (a *Attempt) Finish() {
	c := a.stream.conn
	c.mu.Lock()
	defer c.mu.Unlock()

	if a.ledger != nil {
		a.ledger.finish(a.from, a.to)
	}
	a.stream.end(a)
}

// Refuse ends a batch for which Failed was called, and expects its retry. It decodes the batch.
func (a *Attempt) Refuse() {
	s := a.stream
	ids := s.conn.guard.identify(a.raw)

	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if s.firstFailed != nil && s.keep(a, ids) {
		s.refused = append(s.refused, a)
	}
	s.end(a)
}

// Answered records that the response with the batch's refusal is being written. That can be long after the refusal,
// because responses leave in order.
func (a *Attempt) Answered() {
	c := a.stream.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	a.answeredAt = time.Now()
}

// answeredBy reports whether the refusal had been written at a time.
func (a *Attempt) answeredBy(t time.Time) bool {
	return !a.answeredAt.IsZero() && !a.answeredAt.After(t)
}

// restampedAs reports whether a batch begins like this one, but with another timestamp. Some clients read the clock
// again for a retry.
func (a *Attempt) restampedAs(ids []recordID) bool {
	return ids[0].content == a.first.content && ids[0].timestamp != a.first.timestamp
}
