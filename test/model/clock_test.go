package model

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// A leader that does not wait for its dead predecessor's lease assigns append times after the end of that lease.
func TestRecordsAheadOfTheClockAreCompactedInTheTable(t *testing.T) {
	w, err := newFixture(t).open(t.Context(), 1, map[string]string{"cleanup.policy": "compact", "remote.storage.enable": "true"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()

	const records, keys = 1000, 50
	if err := w.withClockOffset(time.Hour, w.fillWith(records, 0), w.seal); err != nil {
		t.Fatal(err)
	}
	if _, err := w.tick(); err != nil {
		t.Fatal(err)
	}

	kept := 0
	for _, r := range w.log.Records {
		if !r.Compacted {
			kept++
		}
	}
	if kept != keys {
		t.Errorf("the table has kept %d records, want one for each of %d keys", kept, keys)
	}
}

// A leader's estimate of Redis's time trails it by the latency of the fence, so two appends can get the same time although
// Redis's clock has advanced between them. A stopped clock is the extreme case.
func TestCompactionScenarioDoesNotDependOnTheLeadersClock(t *testing.T) {
	running := scenarios["compaction of batches"]
	stopped := running
	stopped.set = func(w *world) error {
		w.broker().crash()
		clock := &partition.Clock{Now: func() time.Duration { return time.Second }, Token: rand.Text}
		w.brokers[w.active] = w.startBrokerWith(w.active+1, clock)
		return running.set(w)
	}

	s := newFixture(t)
	_, want, err := s.kill(t, running, neverKilled)
	if err != nil {
		t.Fatal(err)
	}
	_, got, err := s.kill(t, stopped, neverKilled)
	if err != nil {
		t.Fatal(err)
	}

	if got != want {
		t.Errorf("with a stopped clock, a tick leaves\n%s\nwant\n%s", got, want)
	}
}

// withClockOffset runs steps on a broker whose append times differ from Redis's clock by offset.
func (w *world) withClockOffset(offset time.Duration, steps ...func() error) error {
	now, err := w.now()
	if err != nil {
		return err
	}
	start := time.Now()
	b := w.startBrokerWith(3, &partition.Clock{
		Now:       func() time.Duration { return time.Since(start) },
		RedisTime: uint64(int64(now) + offset.Milliseconds()),
		Token:     rand.Text,
	})

	before := w.brokers[w.active]
	w.brokers[w.active] = b
	defer func() { w.brokers[w.active] = before }()

	if err := w.present(steps...); err != nil {
		return err
	}
	return b.stop(w.ctx)
}
