// Package duckdb runs the user's DuckDB shell on the tables of a broker's catalog.
package duckdb

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// Format is DuckDB's option for a format of results. The zero value leaves the choice to DuckDB.
type Format string

// The formats besides DuckDB's default.
const (
	CSV  Format = "-csv"
	JSON Format = "-json"
)

// Find returns the path of the duckdb program. Its error says how to get one.
func Find() (string, error) {
	path, err := exec.LookPath("duckdb")
	if errors.Is(err, exec.ErrNotFound) {
		return "", errors.New("found no duckdb in PATH: install DuckDB 1.5 or later with 'brew install duckdb', " +
			"with 'pipx install duckdb-cli' or from https://duckdb.org/install")
	}
	return path, err
}

// Session is one run of DuckDB.
type Session struct {
	Program   string
	Catalog   *Catalog
	Namespace string // selected at the start
	Query     string // empty: statements come from In
	Format    Format
	Vars      []string // the environment
	In        io.Reader
	Out, Err  io.Writer
	Warn      func(message string) // is called while DuckDB runs
	// Explain returns a warning about a name that the catalog has no table for, or "". DuckDB also asks the catalog for
	// the names of files and of its own views.
	Explain func(table string) string
}

// Run returns DuckDB's exit status, which is 128 plus the number of a signal that killed it.
func (s *Session) Run() (status int, _ error) {
	relay, err := startRelay(s.Catalog, s.Warn, s.Explain)
	if err != nil {
		return 0, err
	}
	defer relay.close()
	setup, err := s.setup(relay.url)
	if err != nil {
		return 0, err
	}
	cmd := exec.Command(s.Program, "-cmd", setup)
	if s.Format != "" {
		cmd.Args = append(cmd.Args, string(s.Format))
	}
	if s.Query != "" {
		cmd.Args = append(cmd.Args, "-c", s.Query)
	}
	cmd.Env = s.environment(relay.token)
	cmd.Stdin = s.In
	cmd.Stdout, cmd.Stderr = s.Out, s.Err
	return runWithSignals(cmd)
}

// runWithSignals runs a program and passes this process's stop signals on to it.
func runWithSignals(cmd *exec.Cmd) (status int, _ error) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	defer signal.Stop(signals)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	if !hasTerminal() { // a terminal sends Ctrl-C to both processes, and DuckDB exits on repeated ones
		signal.Notify(signals, syscall.SIGINT)
	}
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start DuckDB: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case received := <-signals:
			_ = cmd.Process.Signal(received) // it may have ended
		case err := <-ended:
			return exitStatus(err)
		}
	}
}

func hasTerminal() bool {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	_ = terminal.Close()
	return true
}

func exitStatus(err error) (int, error) {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return 0, err
	}
	if wait, ok := exit.Sys().(syscall.WaitStatus); ok && wait.Signaled() {
		return 128 + int(wait.Signal()), nil
	}
	return exit.ExitCode(), nil
}
