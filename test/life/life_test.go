package life

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
)

func TestLifeOfOneMachine(t *testing.T) { runSeeds(t, 1) }

func TestLifeOfThreeMembers(t *testing.T) { runSeeds(t, 3) }

func runSeeds(t *testing.T, machines int) {
	duckDB := harness.DuckDB(t)

	count := 1
	if text := os.Getenv("KORVET_TEST_LIFE_SEEDS"); text != "" {
		var err error
		count, err = strconv.Atoi(text)
		must(t, err)
	}

	test := t.Name()
	for seed := range testseed.Range(count) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runSeed(t, test, seed, machines, duckDB) })
	}
}

func runSeed(t *testing.T, test string, seed uint64, machines int, duckDB []string) {
	steps, err := selectSteps(newPlan(seed, machines), os.Getenv("KORVET_TEST_STEPS"))
	must(t, err)
	t.Logf("the plan:\n%s", formatPlan(steps))

	begun := steps[:1]
	t.Cleanup(func() { // registered first, so that it is printed after the brokers' logs
		if t.Failed() {
			t.Logf("failed at step %s. To repeat it:\nKORVET_TEST_SEED=%d KORVET_TEST_STEPS=%s go test -count=1 -timeout=1h -v -run '^%s$' ./test/life",
				begun[len(begun)-1], seed, formatNumbers(begun), test)
		}
	})

	w := newWorld(t, seed, machines, duckDB)
	began := time.Now()
	for i, s := range steps {
		begun = steps[:i+1]
		t.Logf("%s (at %.0f s)", s, time.Since(began).Seconds())
		w.take(s)
	}

	for _, topic := range w.model.topics() {
		w.awaitCopied(topic)
	}
	w.compare()
	w.verifyTables()
	t.Logf("%d records were sent, and %d transactions failed", w.traffic.sent, w.traffic.failures)
}

// take runs an action under traffic, and then compares the installation with the model.
func (w *world) take(s step) {
	w.traffic.mayAbort = s.action.aborts
	w.resume()
	s.action.run(w, w.model[s.topic], s.choices())

	w.resume()
	w.pause()
	if !s.rushed {
		w.compare()
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
