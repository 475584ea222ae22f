package model

import (
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
)

func TestConsumersGetExactlyTheCommittedRecords(t *testing.T) {
	t.Parallel()
	programs := uint64(3) // one for each layout
	if long() {
		programs = 90
	}

	s := newFixture(t)
	moves := 0
	for seed := testseed.First(); seed < testseed.First()+programs; seed++ {
		moves += runTransactions(t, s, seed)
	}

	if moves == 0 || s.done.dropped.Load() == 0 {
		t.Error("no segment left Redis during a fetch")
	}
	if _, helped := s.done.upkeep.Load("copied task"); !helped {
		t.Error("no other worker wrote a file")
	}
	t.Logf("%d moves during fetches: %v", moves, &s.done)
}

// runTransactions runs one program, and counts the fetches during which it moved segments.
func runTransactions(t *testing.T, s *fixture, seed uint64) int {
	s.layout = harness.Layout(seed)
	settings := map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1", "retention.ms": "-1"}
	w, err := s.open(t.Context(), seed, settings)
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()

	w.cacheBytes = 1 // the program lends the rest
	if err := w.restartBroker(); err != nil {
		t.Fatal(err)
	}

	p := newTxnProgram(w)
	for round := range uint64(length) {
		if err := p.round(round); err != nil {
			t.Fatal(&Failure{Seed: seed, Steps: w.history, Err: err})
		}
	}
	if err := p.consume(w.log.Start); err != nil {
		t.Fatal(&Failure{Seed: seed, Steps: w.history, Err: err})
	}
	return p.movesInFetches
}
