package txn

// Env is what a transition needs from outside.
type Env struct {
	NowMs         int64
	NewProducerID func() int64
}

// Init fences all earlier producers and leaves the caller's identity in s.Producer. current is NoProducer, or the identity
// that the caller wants to replace (KIP-360). An ongoing transaction is aborted first: Init then returns ErrConcurrent and
// must be repeated after Complete.
func (s *State) Init(env Env, current Producer, timeoutMs int32) error {
	s.adopt(current)

	fresh := current == NoProducer()
	switch {
	case !s.Exists():
		s.Producer = Producer{ID: env.NewProducerID()}
		s.Previous, s.Reused = current, !fresh
	case !fresh && current != s.Producer && current != s.Previous:
		return ErrFenced
	case s.Decided():
		return ErrConcurrent
	case s.Phase == Ongoing:
		s.decide(env, false, true)
		s.Previous, s.Reused = current, true // a producer that another one replaces must not come back
		return ErrConcurrent
	case fresh || current == s.Producer || s.Outdated:
		s.bumpEpoch(env)
		s.Previous, s.Reused = current, true
	}
	s.TimeoutMs, s.StartMs = timeoutMs, -1
	s.enter(env, Empty)
	return nil
}

// Add adds participants to the ongoing transaction, and begins one if there is none.
func (s *State) Add(env Env, p Producer, more Participants) error {
	s.adopt(p)
	missing, err := s.Missing(p, more)
	if err != nil {
		return err
	}
	if s.Phase == Ongoing && missing.Len() == 0 {
		return nil
	}
	all := s.Participants.Union(missing)
	if len(all.Groups) > maxGroups || all.Len()-len(all.Groups) > maxPartitions {
		return ErrTooLarge
	}
	if s.Phase != Ongoing {
		s.begin(env)
	}
	s.Participants = all
	s.enter(env, Ongoing)
	return nil
}

// Verify is Missing for a participant that has received a write. If Redis may have lost the request that added the
// participant, it is added again.
func (s *State) Verify(env Env, p Producer, asked Participants) (missing Participants, _ error) {
	s.adopt(p)
	if s.MustAbort {
		return Participants{}, s.Add(env, p, asked)
	}
	return s.Missing(p, asked)
}

// Missing returns those of the given participants that are not part of the producer's ongoing transaction.
func (s *State) Missing(p Producer, asked Participants) (Participants, error) {
	if err := s.check(p); err != nil {
		return Participants{}, err
	}
	if s.Decided() {
		return Participants{}, ErrConcurrent
	}
	return asked.without(s.Participants), nil
}

// End decides the ongoing transaction, or confirms the decision to a repeated request. With bump, which is version 2 of the
// protocol, the caller continues under a new identity in s.Producer.
func (s *State) End(env Env, p Producer, commit, bump bool) error {
	s.adopt(p)
	if bump && s.Exists() && s.Phase != Empty && p == s.Previous && p != NoProducer() {
		// A producer repeats only its own decision, so a commit that meets an abort was overtaken by the timeout. Kafka
		// Streams recovers from being fenced, but ends on an invalid state.
		if commit && !s.committed() {
			return ErrFenced
		}
		return s.confirm(commit)
	}
	switch err := s.check(p); {
	case err != nil:
		return err
	case s.MustAbort:
		return s.endInterrupted(env, commit, bump)
	case s.Phase == Ongoing:
	case !bump:
		return s.confirm(commit)
	case s.Decided():
		return ErrConcurrent
	case commit:
		return ErrInvalidState
	default: // the client cannot know whether one of its batches is about to begin a transaction
		s.begin(env)
	}
	s.decide(env, commit, bump)
	return nil
}

// AbortIfOverdue aborts a transaction that has exceeded its timeout, and reports whether it did. The producer is fenced, but
// can recover through Init. One that must abort anyway is not fenced: it may have ended this transaction in time.
func (s *State) AbortIfOverdue(env Env) bool {
	if s.Phase != Ongoing || env.NowMs < s.DueMs() {
		return false
	}
	s.decide(env, false, !s.MustAbort)
	return true
}

// Complete records that all participants of a decided transaction have the marker. The caller need not store this before it
// goes on, because repeated markers are harmless.
func (s *State) Complete(env Env) {
	phase := CompleteAbort
	if s.Marker.Commit {
		phase = CompleteCommit
	}
	s.Participants, s.Marker = Participants{}, Marker{}
	s.enter(env, phase)
}

// ExpireIfIdle forgets an id that has had no transaction for idleMs.
func (s *State) ExpireIfIdle(env Env, idleMs int64) {
	if s.Exists() && !s.Open() && env.NowMs-s.UpdatedMs >= idleMs {
		*s = State{}
	}
}

func (s *State) check(p Producer) error {
	knownID := p.ID == s.Producer.ID || p.ID == s.Previous.ID
	switch {
	case !s.Exists() || p.ID < 0 || !knownID:
		return ErrUnknownProducer
	case p != s.Producer:
		return ErrFenced
	}
	return nil
}

// confirm checks that the latest transaction had the given outcome.
func (s *State) confirm(commit bool) error {
	if s.Phase == Empty || s.committed() != commit {
		return ErrInvalidState
	}
	return nil
}

func (s *State) begin(env Env) {
	s.StartMs, s.Previous = env.NowMs, NoProducer()
	s.Answered = false
	s.Reused = s.Reused || s.Serial != 0
	s.Serial = max(s.Serial+1, env.NowMs*1000)
}

func (s *State) decide(env Env, commit, bump bool) {
	s.Marker = Marker{Producer: s.Producer, Serial: s.Serial, Commit: commit}
	if bump {
		s.Marker.Producer.Epoch++
		s.bumpEpoch(env)
	}
	if commit {
		s.enter(env, PrepareCommit)
	} else {
		s.enter(env, PrepareAbort)
	}
}

func (s *State) bumpEpoch(env Env) {
	step := int16(1)
	if s.Outdated {
		step = lostEpochs
	}
	s.MustAbort, s.Outdated = false, false

	s.Previous = s.Producer
	if s.Producer.Epoch <= maxEpoch-step {
		s.Producer.Epoch += step
	} else {
		s.Producer = Producer{ID: env.NewProducerID()}
	}
}

func (s *State) enter(env Env, phase Phase) {
	s.Phase, s.UpdatedMs = phase, env.NowMs
	s.Revision++
}
