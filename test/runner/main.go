// Command runner runs test suites side by side. scripts/test.sh builds and calls it.
//
// Most system tests wait for servers and timers, so one at a time leaves the processors idle. The runner links each test
// binary once, gives every test its own process, and starts another whenever processors are idle. Tests that start
// compilers, JVMs or browsers run in a phase of their own, because their bursts would make the others' timers expire.
//
//	runner [FLAG...] PART...      runs the parts that scripts/test.sh lists
//	runner compile PART...        only fills Go's build cache for them
//	runner packages PART...       prints their packages
//	runner exec PROGRAM ARG...    runs one test binary for go test -exec
//
// A test process fails if it uses the user's home directory, or if the race detector reports anything in it or in a
// program that it starts. Each one's output stays in .cache/tests/logs.
//
// If KORVET_TEST_RESULTS names a directory, the runner records there the time of each process, and does not repeat the
// tests that have passed according to that record.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/util/testhome"
)

// binaries is the folder of the test binaries and their logs. The runner starts in the root of the checkout.
const binaries = ".cache/tests"

type options struct {
	count   int
	cores   int
	offline bool
}

func main() {
	log.SetFlags(0)
	var o options
	flag.IntVar(&o.count, "count", 1, "how often to run the schedule")
	flag.IntVar(&o.cores, "cores", runtime.NumCPU(), "how many tests run at once even if no processor is idle")
	flag.BoolVar(&o.offline, "offline", false, "give each test a network namespace without a way out (needs root)")
	flag.Parse()

	if err := dispatch(flag.Args(), o); err != nil {
		log.Fatal(err)
	}
}

func dispatch(args []string, o options) error {
	if len(args) == 0 {
		return errors.New("name the parts to run")
	}
	if err := testhome.Leave(); err != nil {
		return err
	}

	switch args[0] {
	case "exec":
		return execForGoTest(args[1:])
	case "compile":
		return withSelections(args[1:], compile)
	case "packages":
		return withSelections(args[1:], printPackages)
	default:
		return withSelections(args, func(selected []selection) error { return run(selected, o) })
	}
}

func withSelections(parts []string, use func([]selection) error) error {
	selected, err := selectParts(parts)
	if err != nil {
		return err
	}
	return use(selected)
}

func printPackages(selected []selection) error {
	for _, s := range selected {
		fmt.Println(module + s.pkg)
	}
	return nil
}

// run links all binaries, and then runs their tests. It goes on after a failure, and reports all of them at the end.
func run(selected []selection, o options) error {
	began := time.Now()
	if err := provideKorvet(); err != nil {
		return err
	}
	jobs, err := linkJobs(selected)
	if err != nil {
		return err
	}
	fmt.Printf("linked in %.0f s\n", time.Since(began).Seconds())

	record := openRecord(os.Getenv(resultsVariable))
	jobs, err = record.withoutPassed(jobs)
	if err != nil {
		return err
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	r := &report{out: os.Stdout, record: record}
	work := func(j job) {
		if ctx.Err() == nil {
			r.add(j, j.run(ctx, o.offline))
		}
	}

	for range o.count {
		for _, phase := range phases(jobs, max(o.cores, 1)) {
			phase.run(newIdleMeter().idleCores, work)
		}
	}
	return errors.Join(r.finish(), context.Cause(ctx))
}
