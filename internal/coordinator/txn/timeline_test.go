package txn

import (
	"errors"
	"testing"
)

// committedState returns a state whose only transaction has committed in version 1 of the protocol.
func committedState(t *testing.T, env Env) *State {
	s := &State{}
	s.Follow("before")
	expect(t, s.Init(env, NoProducer(), 1000), nil)
	expect(t, s.Add(env, s.Producer, onePartition(0)), nil)
	expect(t, s.End(env, s.Producer, true, false), nil)
	s.Complete(env)
	return s
}

func expect(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func TestOnlyAnUnansweredCommitCanBeRepeatedAfterALoss(t *testing.T) {
	env := new(sim).env()
	s := committedState(t, env)
	answered := *s
	answered.NoteAnswered()

	s.Follow("after")
	for range 2 {
		expect(t, s.End(env, s.Producer, true, false), nil)
		s.NoteAnswered()
	}
	answered.Follow("after")
	expect(t, answered.End(env, s.Producer, true, false), ErrInterrupted)
}

func TestAnOutageBeyondTheTimeoutDoesNotFenceTheProducer(t *testing.T) {
	env := new(sim).env()
	s := committedState(t, env)
	p := s.Producer
	expect(t, s.Add(env, p, onePartition(0)), nil)

	s.Follow("after")
	env.NowMs += 1000
	if !s.AbortIfOverdue(env) {
		t.Fatal("the transaction is still open")
	}
	s.Complete(env)

	expect(t, s.Add(env, p, onePartition(1)), nil)
	expect(t, s.End(env, p, true, false), ErrInterrupted)
	expect(t, s.End(env, p, false, false), nil)
}

func TestACommitAfterTheTimeoutIsFencedInBothVersions(t *testing.T) {
	for _, bump := range []bool{false, true} {
		env := new(sim).env()
		s := committedState(t, env)
		p := s.Producer
		expect(t, s.Add(env, p, onePartition(0)), nil)

		env.NowMs += 1000
		if !s.AbortIfOverdue(env) {
			t.Fatal("the transaction is still open")
		}
		expect(t, s.End(env, p, true, bump), ErrFenced)
		s.Complete(env)
		expect(t, s.End(env, p, true, bump), ErrFenced)
	}
}

func TestALostEpochIsNotIssuedAgain(t *testing.T) {
	env := new(sim).env()
	s := committedState(t, env)
	lost := *s
	expect(t, lost.Init(env, NoProducer(), 1000), nil)

	s.Follow("after")
	expect(t, s.Init(env, NoProducer(), 1000), nil)
	expect(t, s.Add(env, lost.Producer, onePartition(0)), ErrFenced)
	expect(t, s.Add(env, s.Producer, onePartition(0)), nil)
	expect(t, s.End(env, s.Producer, true, false), nil)
}

func TestATransactionOfAnEarlierReleaseCommits(t *testing.T) {
	env := new(sim).env()
	s := committedState(t, env)
	expect(t, s.Add(env, s.Producer, onePartition(0)), nil)
	s.Timeline = ""

	s.Follow("first")
	expect(t, s.End(env, s.Producer, true, false), nil)
}
