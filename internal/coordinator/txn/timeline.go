package txn

// After Redis has lost its last writes, a state can be several transactions behind its producer, and can lack all trace
// of the current one. Clients do not announce the beginning of a transaction either. So whatever the producer does next
// may continue a transaction whose first records are gone, and it may commit nothing until it has aborted once.
//
// That transaction still accepts participants, so that its abort reaches all of them.

// lostEpochs is how many epochs are skipped after a loss. Those may have been issued, and two producers with the same
// epoch would write into each other's transactions.
const lostEpochs = 1024

// Follow must precede every request. It compares the state with the current timeline, which is a name that changes
// whenever Redis may have lost writes.
func (s *State) Follow(timeline string) {
	if s.Timeline == timeline {
		return
	}

	if s.Exists() {
		s.Revision++
	}
	if s.Exists() && s.Timeline != "" { // Versions before 0.7.0 record none.
		s.MustAbort = true
		s.Outdated = true
	}
	s.Timeline = timeline
}

// NoteAnswered records that the producer was told the outcome of its transaction in time. The caller need not store
// this before it goes on.
func (s *State) NoteAnswered() { s.Answered = s.Answered || !s.MustAbort }

// adopt accepts a producer whose epoch was issued in the writes that were lost.
func (s *State) adopt(p Producer) {
	isLater := p.ID == s.Producer.ID && p.Epoch > s.Producer.Epoch && p.Epoch <= maxEpoch
	if !s.Outdated || !isLater {
		return
	}

	s.Producer, s.Previous = p, NoProducer()
	s.MustAbort = true
	s.Revision++
}

// endInterrupted is End for a producer that must abort.
func (s *State) endInterrupted(env Env, commit, bump bool) error {
	// In version 1, the repetition of a stored commit looks like the commit of a later transaction that was lost. Only a
	// producer that has had no answer repeats its request, and it must not be told to write those records again.
	repeated := !bump && s.committed() && !s.Answered
	switch {
	case commit && repeated:
		return nil
	case commit:
		return ErrInterrupted
	case s.Decided():
		return ErrConcurrent
	case s.Phase != Ongoing:
		s.begin(env)
	}

	s.decide(env, false, bump)
	s.MustAbort = false
	return nil
}
