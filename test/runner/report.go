package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// shownBytes is how much of the end of a failed test's output is printed.
const shownBytes = 48 << 10

// report prints each job's result as it ends. It is safe for concurrent use.
type report struct {
	out    io.Writer
	record record

	mu     sync.Mutex
	passed int
	failed []string
	err    error // of the record
}

func (r *report) add(j job, o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.err = errors.Join(r.err, r.record.add(j.String(), o))
	times := fmt.Sprintf("%.0f s, %.0f s of CPU", o.wall.Seconds(), o.cpu.Seconds())
	if o.err == nil {
		r.passed++
		fmt.Fprintf(r.out, "ok  \t%s\t%s\n", j, times)
		return
	}

	r.failed = append(r.failed, fmt.Sprintf("%s: %s", j, j.logFile()))
	output, _ := os.ReadFile(j.logFile()) // there is none if the process did not start
	fmt.Fprintf(r.out, "%s%v\nFAIL\t%s\t%s\n", output[max(0, len(output)-shownBytes):], o.err, j, times)
}

// finish prints the totals, and returns an error that names the jobs that failed.
func (r *report) finish() error {
	fmt.Fprintf(r.out, "%d passed, %d failed\n", r.passed, len(r.failed))
	if len(r.failed) == 0 {
		return r.err
	}
	return errors.Join(r.err, errors.New("these tests failed:\n  "+strings.Join(r.failed, "\n  ")))
}
