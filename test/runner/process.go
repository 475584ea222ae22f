package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/internal/util/testhome"
)

// outcome describes a test process that has ended.
type outcome struct {
	wall time.Duration
	cpu  time.Duration // includes the programs that the process has waited for
	err  error
}

// runGuarded runs a test process with a decoy for its home directory, and collects the race detector's reports.
func runGuarded(cmd *exec.Cmd) outcome {
	dir, err := os.MkdirTemp("", "korvet-guard-")
	if err != nil {
		return outcome{err: err}
	}
	defer func() { _ = os.RemoveAll(dir) }()

	home, err := testhome.NewDecoy(dir)
	if err != nil {
		return outcome{err: err}
	}
	// A test would not notice a report in a broker's log, nor the exit code of a broker that it kills.
	reports := filepath.Join(dir, "race")
	cmd.Env = append(cmd.Environ(), "HOME="+home.Path, "GORACE=log_path="+reports)
	// iceberg-go looks for its settings in the home directory before any TestMain can replace it.
	cmd.Env = append(cmd.Env, "GOICEBERG_HOME="+dir)

	began := time.Now()
	err = cmd.Run()
	if cmd.ProcessState == nil {
		return outcome{err: err}
	}
	return outcome{
		wall: time.Since(began),
		cpu:  cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(),
		err:  errors.Join(err, home.CheckUnused(), checkNoRace(reports)),
	}
}

// checkNoRace returns the race detector's reports as an error. Each process adds its id to the prefix of their files.
func checkNoRace(prefix string) error {
	files, err := filepath.Glob(prefix + ".*")
	for _, file := range files {
		text, readErr := os.ReadFile(file)
		err = errors.Join(err, readErr, fmt.Errorf("the race detector reported:\n%s", text))
	}
	return err
}

// execForGoTest runs the test binary that go test has linked, in the folder of its package.
func execForGoTest(command []string) error {
	if len(command) == 0 {
		return errors.New("exec needs a program")
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	result := runGuarded(cmd)

	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	pkg, err := filepath.Rel(os.Getenv("KORVET_TEST_ROOT"), dir)
	if err != nil {
		return fmt.Errorf("KORVET_TEST_ROOT must name the checkout: %w", err)
	}
	name := job{selection: selection{pkg: pkg, variant: &variant{name: "quick"}}}.String()
	return errors.Join(result.err, openRecord(os.Getenv(resultsVariable)).add(name, result))
}
