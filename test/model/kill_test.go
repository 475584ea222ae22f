package model

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
)

// scenario is a partition state that gives the storage worker's next tick a lot of work.
type scenario struct {
	settings map[string]string
	set      func(w *world) error
	then     func(w *world) error // runs between the kill and the next worker; the end state then depends on the kill point
	left     string               // a line expected in the inventory after a complete tick
}

// longAgo is the age of the first part of each scenario.
const longAgo = time.Hour

// neverKilled is a number of commands that no tick reaches.
const neverKilled = 1 << 30

var scenarios = map[string]scenario{
	// Two segments have expired, the log start falls inside the third, and the open segment is idle.
	"segments": {
		settings: map[string]string{"retention.ms": "1800000", "segment.ms": "600000"},
		set: func(w *world) error {
			return errors.Join(
				w.past(w.fill(300), w.seal, w.fill(300), w.seal, w.fill(200)),
				w.present(w.fill(200), w.seal, w.fill(100)))
		},
	},
	// The open segment is idle and old enough to be sealed.
	"idle": {
		settings: map[string]string{"retention.ms": "-1", "segment.ms": "600000"},
		set:      func(w *world) error { return w.past(w.fill(300), w.seal, w.fill(300)) },
	},
	// A single stream whose oldest records have expired.
	"stream": {
		settings: map[string]string{"retention.ms": "1800000", "segment.bytes": "-1"},
		set: func(w *world) error {
			return errors.Join(w.past(w.fill(1500)), w.present(w.fill(700)))
		},
	},
	// The segments exceed retention.bytes.
	"bytes": {
		settings: map[string]string{"retention.bytes": "40000", "retention.ms": "-1"},
		set: func(w *world) error {
			return w.present(w.fill(300), w.seal, w.fill(300), w.seal, w.fill(300), w.seal, w.fill(300))
		},
	},
	// Two segments have expired, and with them all values that need the first two dictionaries. Some values that need
	// the third were just appended.
	"dictionaries": {
		settings: map[string]string{
			"retention.ms": "1800000", "segment.ms": "600000", "storage.compression.type": "zstd", "storage.compression.dictionary.enabled": "true",
			"storage.layout": "record",
		},
		set: func(w *world) error {
			return errors.Join(
				w.past(w.retrain, w.fill(200), w.seal, w.retrain, w.fill(200), w.seal, w.retrain, w.fill(100)),
				w.present(w.fill(100), w.retrain, w.fill(100)))
		},
		left: "dictionaries of the partition [3 4], of the topic [3 4]",
	},
	// Most records of three streams are superseded, in holes large enough to be worth a rewrite, and all of a fourth.
	"compaction": {
		settings: map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"},
		set: func(w *world) error {
			return w.present(w.fillWith(200, 0), w.seal, w.fill(900), w.seal, w.fill(900), w.seal, w.fill(900), w.newTerm, w.fill(10))
		},
	},
	// Batches of two streams lose some of their records, and those of a third all.
	"compaction of batches": {
		settings: map[string]string{"storage.layout": "batch"},
		set: func(w *world) error {
			compact := func() error {
				return w.alterTo(map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"})
			}
			return w.present(w.fillWith(100, 0), w.seal, w.fill(200), w.seal, w.fill(200), compact, w.fill(100), w.newTerm, w.fill(10))
		},
	},
	// Compaction is disabled after a worker crashed during a pass, so no worker resumes that pass.
	"compaction that is given up": {
		settings: map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"},
		set:      func(w *world) error { return w.present(w.fill(1500), w.newTerm, w.fill(10)) },
		then: func(w *world) error {
			return w.alterTo(map[string]string{"cleanup.policy": "delete", "retention.ms": "-1"})
		},
	},
	"compaction and retention": {
		settings: map[string]string{"cleanup.policy": "compact,delete", "min.cleanable.dirty.ratio": "0", "retention.ms": "1800000"},
		set: func(w *world) error {
			return errors.Join(w.past(w.fill(300), w.seal, w.fill(300)), w.present(w.fill(900), w.seal, w.fill(900), w.newTerm, w.fill(10)))
		},
	},
}

// Without KORVET_TEST_LONG, the test kills after every third command, starting at one that follows from the seed.
func TestStorageWorkerCrashAfterAnyCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seed := testseed.First() + uint64(len(name))
			step, phase := 1, 0
			if !long() {
				step, phase = 3, int(seed/3%3) // seed%3 selects the layout
			}
			s := newFixture(t)
			s.layout = harness.Layout(seed)
			t.Logf("KORVET_TEST_LAYOUT=%s", s.layout)
			commands, whole, err := s.kill(t, scenario, neverKilled)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(whole, scenario.left) {
				t.Fatalf("a complete tick leaves\n%s\nwant %s", whole, scenario.left)
			}
			for n := range commands {
				if n%step != phase {
					continue
				}
				_, end, err := s.kill(t, scenario, n)
				if err != nil {
					t.Fatalf("killed after %d of %d commands: %v", n, commands, err)
				}
				if scenario.then == nil && end != whole {
					t.Fatalf("killed after %d of %d commands, the next worker leaves\n%s\nwithout a kill the result is\n%s", n, commands, end, whole)
				}
			}
			t.Logf("%d commands; in all, %v", commands, &s.done)
		})
	}
}

// kill sets up a scenario and kills the storage worker after limit commands of its tick. It compares the log with the
// model, lets the next worker finish, and returns the inventory of Redis.
func (s *fixture) kill(t *testing.T, scenario scenario, limit int) (commands int, end string, err error) {
	const seed = 1
	w, err := s.open(t.Context(), seed, scenario.settings)
	if err != nil {
		return 0, "", err
	}
	defer w.close()
	if err := scenario.set(w); err != nil {
		return 0, "", fmt.Errorf("set the scenario: %w", err)
	}
	allowed, err := w.runRetention(false, func() (err error) { commands, err = w.tickUntil(limit); return err })
	if err != nil {
		return 0, "", err
	}
	allowIncomplete(allowed)
	if err := errors.Join(w.checkFresh(allowed), w.checkDictionaries()); err != nil {
		return 0, "", fmt.Errorf("after the kill: %w", err)
	}
	if scenario.then != nil {
		if err := scenario.then(w); err != nil {
			return 0, "", err
		}
	}
	w.killWorker()
	w.worker = w.startWorker(s.uri.Address)
	if _, err = w.tick(); err != nil {
		return 0, "", fmt.Errorf("after the next worker: %w", err)
	}
	end, err = w.inventory()
	return commands, end, err
}

// past runs steps on a broker whose clock is behind, so that its records are old.
func (w *world) past(steps ...func() error) error { return w.withClockOffset(-longAgo, steps...) }

func (w *world) present(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// fill appends small records in batches of 100. One record in five has a unique key.
func (w *world) fill(records int) func() error { return w.fillWith(records, 5) }

// fillWith is fill with a unique key for one record in own, or for none if own is 0.
func (w *world) fillWith(records, own int) func() error {
	return func() error {
		for left := records; left > 0; left -= 100 {
			p, batch := w.producers[0], make([]Record, min(left, 100))
			for i := range batch {
				key := fmt.Appendf(nil, "key-%d", w.rnd.IntN(50))
				if own > 0 && i%own == 0 {
					key = fmt.Appendf(nil, "only-%d", w.log.End+int64(i))
				}
				batch[i] = Record{Timestamp: time.Now().UnixMilli(), Key: key, Value: w.value(60)}
			}
			got, err := w.broker().deliver(w.ref, batch, p.identity, w.options())
			if err == nil {
				err = w.acknowledged(p, batch, got)
			}
			if err != nil {
				return err
			}
		}
		return w.learnAppendTimes()
	}
}

func (w *world) seal() error {
	_, err := w.roll()
	return err
}

// newTerm restarts the leader, whose fence puts the next append's time above all earlier ones, whatever the clocks say.
// Compaction skips the records that share the newest append time.
func (w *world) newTerm() error { return w.restartBroker() }
