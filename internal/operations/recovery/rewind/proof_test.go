package rewind

import (
	"context"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestAProofHoldsOnlyForTheTimelineThatWasCompared(t *testing.T) {
	redis := redistest.Start(t)
	timeline := "first"
	compare := func() bool { return false }
	p := &Proof{
		Redis: redis.Client(), Namespace: "korvet",
		Timeline:        func(context.Context) (string, error) { return timeline, nil },
		LogsReachTables: func(context.Context) (bool, error) { return compare(), nil },
	}
	expect := func(when string, roundLasts, want bool) {
		t.Helper()
		if _, err := p.renew(t.Context(), func() bool { return roundLasts }); err != nil || p.Holds(t.Context()) != want {
			t.Errorf("%s: want a proof: %v; error: %v", when, want, err)
		}
	}

	expect("while a log is behind its table", true, false)

	compare = func() bool { return true }
	expect("after the servers have changed", false, false)
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	expect("on a full Redis", true, true)

	timeline = "second"
	compare = func() bool {
		timeline = "third"
		return true
	}
	expect("after a restart during the comparison", true, false)
}
