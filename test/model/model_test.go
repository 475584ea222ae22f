package model

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/buffer"
)

func TestMain(m *testing.M) {
	buffer.Poison()
	os.Exit(m.Run())
}

// length is how many steps a program has.
const length = 40

func long() bool { return os.Getenv("KORVET_TEST_LONG") != "" }

// budget is how long each lane keeps starting new programs.
func budget() time.Duration {
	if long() {
		return 10 * time.Minute
	}
	if testing.Short() { // as under the race detector
		return 5 * time.Second
	}
	return 10 * time.Second
}

// seed returns the first seed, and whether KORVET_TEST_SEED set it.
func seed(t *testing.T) (seed uint64, asked bool) {
	text := os.Getenv("KORVET_TEST_SEED")
	if text == "" {
		return uint64(time.Now().UnixMilli()), false
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("KORVET_TEST_SEED: %v", err)
	}
	return seed, true
}

func TestPartitionsMatchTheModel(t *testing.T) {
	first, _ := seed(t)
	runPrograms(t, false, first, within(budget()))
}

// Only the long form draws new seeds.
func TestCompactedTablesMatchTheModel(t *testing.T) {
	programsPerLane := 3
	if testing.Short() { // as under the race detector
		programsPerLane = 1
	}
	first, asked := seed(t)
	if asked || long() {
		runPrograms(t, true, first, within(budget()))
		return
	}
	runPrograms(t, true, 1, func(done int) bool { return done < programsPerLane })
}

// within returns a condition that holds for a lane's first program, and for others until some time has passed.
func within(d time.Duration) func(done int) bool {
	end := time.Now().Add(d)
	return func(done int) bool { return done == 0 || time.Now().Before(end) }
}

// runPrograms runs programs with consecutive seeds while more holds, or only the one that KORVET_TEST_SEED names.
func runPrograms(t *testing.T, compacted bool, first uint64, more func(done int) bool) {
	open := func(t *testing.T) *fixture {
		s := newFixture(t)
		s.compacted = compacted
		return s
	}
	const lanes = 2 // each on a Redis of its own
	if _, asked := seed(t); asked {
		if err := open(t).runProgram(t.Context(), first, length); err != nil {
			t.Fatal(err)
		}
		return
	}
	for lane := range uint64(lanes) {
		t.Run(fmt.Sprint("lane ", lane+1), func(t *testing.T) {
			t.Parallel()
			s, programs := open(t), 0
			for ; more(programs); programs++ {
				if err := s.runProgram(t.Context(), first+lane+lanes*uint64(programs), length); err != nil {
					t.Fatal(err)
				}
			}
			t.Logf("%d programs of %d steps: %v", programs, length, &s.done)
		})
	}
}
