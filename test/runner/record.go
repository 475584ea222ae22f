package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const resultsVariable = "KORVET_TEST_RESULTS"

// record is a file with a line for each test process that has ended: "passed" or "failed", its wall and CPU seconds, and
// its name. scripts/stages.sh reports the times, and removes the file when the tree has changed.
type record struct {
	path string // empty if nothing is recorded
}

func openRecord(dir string) record {
	if dir == "" {
		return record{}
	}
	return record{path: filepath.Join(dir, "tests")}
}

// add appends a line in one write, so that several processes can share the file.
func (r record) add(name string, o outcome) error {
	if r.path == "" {
		return nil
	}
	verdict := "passed"
	if o.err != nil {
		verdict = "failed"
	}

	file, err := os.OpenFile(r.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("record result: %w", err)
	}
	_, err = fmt.Fprintf(file, "%s %.1f %.1f %s\n", verdict, o.wall.Seconds(), o.cpu.Seconds(), name)
	return errors.Join(err, file.Close())
}

// withoutPassed removes the jobs that have passed.
func (r record) withoutPassed(jobs []job) ([]job, error) {
	text, err := os.ReadFile(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return jobs, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read earlier results: %w", err)
	}

	passed := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), " ", 4)
		if len(fields) == 4 {
			passed[fields[3]] = fields[0] == "passed"
		}
	}
	return slices.DeleteFunc(jobs, func(j job) bool { return passed[j.String()] }), nil
}
