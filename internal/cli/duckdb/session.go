// Package duckdb runs the user's DuckDB shell on the tables of a broker's catalog.
package duckdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/cli/textfile"
)

// Format is DuckDB's option for a format of results. The zero value leaves the choice to DuckDB.
type Format string

// The formats besides DuckDB's default.
const (
	CSV  Format = "-csv"
	JSON Format = "-json"
)

// exitPatience bounds the wait for programs that DuckDB has left running with its standard error.
const exitPatience = 5 * time.Second

// Session is one run of DuckDB.
type Session struct {
	Program   string
	Catalog   *Catalog
	Namespace string // selected at the start
	Query     string // empty: statements come from In
	Format    Format
	Bail      bool // the first failed statement from In ends the run
	// InIsTerminal and OutIsTerminal tell a person from a script.
	InIsTerminal, OutIsTerminal bool
	Vars                        []string // the environment
	In                          io.Reader
	Out, Err                    io.Writer
	Warn                        func(message string) // is called while DuckDB runs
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

	proxyVars, proxyLogin := s.proxySettings()
	setup, err := s.setup(relay.url)
	if err != nil {
		return 0, err
	}

	initFile, err := s.quietInitFile()
	if err != nil {
		return 0, err
	}

	cmd := exec.Command(s.Program)
	if initFile != nil {
		defer initFile.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, initFile)
		cmd.Args = append(cmd.Args, quietStart()...)
	}
	cmd.Args = append(cmd.Args, s.arguments(proxyLogin+setup)...)
	cmd.Env = slices.Concat(s.Vars, proxyVars, []string{tokenVariable + "=" + relay.token}) // A variable's last value counts.
	cmd.WaitDelay = exitPatience
	cmd.Stdout, cmd.Stderr = s.Out, s.Err
	var printed errorTail
	if prompts := s.Query == "" && s.InIsTerminal; !prompts {
		cmd.Stderr = io.MultiWriter(&printed, s.Err)
	}
	unreadable := make(chan error, 1)
	if err := s.connectInput(cmd, unreadable); err != nil {
		return 0, err
	}

	status, err = runWithSignals(cmd)
	switch {
	case len(unreadable) > 0:
		return 0, <-unreadable
	case status == 1 && !relay.used.Load():
		s.adviseOnInstallation()
	case status != 0:
		s.adviseOnStatements(printed.text)
	}
	return status, err
}

// connectInput decodes a script as it arrives, and sends a failure to unreadable. Input beside a query is data, and stays
// as it is.
func (s *Session) connectInput(cmd *exec.Cmd, unreadable chan<- error) error {
	if s.Query != "" || s.InIsTerminal {
		cmd.Stdin = s.In
		return nil
	}

	pipe, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	go func() { // It may outlive DuckDB, because reading standard input cannot be interrupted.
		script, err := textfile.Decode(s.In)
		if err == nil {
			_, err = io.Copy(withoutNUL{pipe}, script)
		}

		hasExited := errors.Is(err, syscall.EPIPE) || errors.Is(err, os.ErrClosed)
		if err != nil && !hasExited {
			unreadable <- fmt.Errorf("read statements: %w", err)
			// DuckDB runs an unfinished statement when its input ends. An open bracket makes that a syntax error.
			_, _ = io.WriteString(pipe, "\n( -- the rest cannot be read")
		}
		_ = pipe.Close()
	}()
	return nil
}

// withoutNUL refuses a NUL byte, after which DuckDB would silently skip a part of the script.
type withoutNUL struct{ out io.Writer }

func (w withoutNUL) Write(p []byte) (int, error) {
	if bytes.IndexByte(p, 0) >= 0 {
		return 0, errors.New("the input has a NUL byte, so it is binary or changes its encoding: save it as UTF-8")
	}
	return w.out.Write(p)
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
	if errors.Is(err, exec.ErrWaitDelay) {
		return 0, nil
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return 0, err
	}
	if wait, ok := exit.Sys().(syscall.WaitStatus); ok && wait.Signaled() {
		return 128 + int(wait.Signal()), nil
	}
	return exit.ExitCode(), nil
}
