// Package duckdb runs the user's DuckDB shell on the tables of a broker's catalog.
package duckdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/query/hints"
	"github.com/korvet-io/korvet/internal/query/install"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Format is DuckDB's option for a format of results. The zero value leaves the choice to DuckDB.
type Format string

// The formats besides DuckDB's default.
const (
	CSV  Format = "-csv"
	JSON Format = "-json"
	// Spreadsheet is converted to the CSV of package spreadsheet.
	Spreadsheet Format = "-quote"
)

// exitPatience bounds the wait for programs that DuckDB has left running with its standard error.
const exitPatience = 5 * time.Second

// Session is one run of DuckDB.
type Session struct {
	install.Installation // see Find

	Catalog   *Catalog
	Namespace string // selected at the start
	Query     string // empty: statements come from Files, or else from In
	Files     []io.Reader
	Format    Format
	Bail      bool // the first failed statement from Files or In ends the run
	// InIsTerminal and OutIsTerminal tell a person from a script.
	InIsTerminal, OutIsTerminal bool
	Vars                        []string // the environment
	In                          io.Reader
	Out, Err                    io.Writer
	Warn                        func(message string) // is called while DuckDB runs
	// Explain returns a warning about a name that the catalog has no table for, or "". DuckDB also asks the catalog for
	// the names of files and of its own views.
	Explain func(table string) string
	// ConfiguredStore returns the store in the user's korvet settings if it holds a location, or else the zero value.
	ConfiguredStore func(location string) objstore.S3
}

// Run returns DuckDB's exit status, which is 128 plus the number of a signal that killed it.
func (s *Session) Run(ctx context.Context) (status int, _ error) {
	views := s.findViews(ctx)
	if views == nil {
		return s.runDuckDB(nil)
	}

	forBroker, err := s.countForBroker(views.script)
	switch statements := views.script.Statements(); {
	case err != nil:
		return 0, err
	case s.Query == "" || forBroker == 0:
		return s.runDuckDB(views)
	case forBroker == len(statements) && s.Format == "":
		return 0, s.queryBrokerInOrder(ctx, statements)
	case standardInput.MatchString(s.Query):
		return 0, errors.New("a query cannot both read standard input and have statements about views: run those by themselves")
	}

	// Only a script can wait for the broker between its statements.
	s.Files = []io.Reader{strings.NewReader(s.Query)}
	s.Query = ""
	s.Bail = true
	return s.runDuckDB(views)
}

func (s *Session) runDuckDB(views *storedViews) (status int, err error) {
	sent := &transcript{text: []byte(s.Query), partial: s.Prompts(), views: views}
	if script, _ := sent.script(); len(script.Statements()) != 1 {
		sent.log, err = newQueryLog()
		if err != nil {
			return 0, err
		}
		defer sent.log.file.Close()
	}

	keys := &writeKeys{session: s, sent: sent}
	tables := &hints.Tables{Namespace: s.copiedNamespace(), Script: sent.scriptWithViews, ZoneNote: s.zoneNote}
	relay, err := startRelay(s.Catalog, s.Warn, s.Explain, tables, keys)
	if err != nil {
		return 0, err
	}
	defer relay.Close()

	for {
		ctx := relay.backfills.beginRun()
		status, err := s.runOnce(ctx, relay, sent, keys)
		if !errors.Is(context.Cause(ctx), errNewView) {
			return status, err
		}
	}
}

// runOnce starts DuckDB, and kills it when ctx ends.
func (s *Session) runOnce(ctx context.Context, relay *relay, sent *transcript, keys *writeKeys) (status int, _ error) {
	proxyVars, proxyLogin := s.proxySettings()
	setup, err := s.setup(relay.URL())
	if err != nil {
		return 0, err
	}

	schemas := []string{s.Namespace, s.copiedNamespace()}
	setup += relay.backfills.views.Statements(sqltext.CatalogAlias(s.copiedNamespace()), schemas)

	files := &viewFiles{}
	defer files.remove()
	defineViews, err := sent.views.command(files, placement{searchesViews: true, awaitsBackfill: relay.backfills.views.Len() > 0})
	if err != nil {
		return 0, err
	}

	initFile, err := s.quietInitFile()
	if err != nil {
		return 0, err
	}

	cmd := exec.CommandContext(ctx, s.Program)
	if initFile != nil {
		defer initFile.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, initFile)
		cmd.Args = append(cmd.Args, quietStart()...)
	}
	var startLog string
	if log := sent.log; log != nil {
		cmd.ExtraFiles = append(cmd.ExtraFiles, log.file)
		startLog = log.setting(len(cmd.ExtraFiles))
	}
	cmd.Args = append(cmd.Args, s.arguments(proxyLogin+setup, defineViews, startLog)...)
	cmd.Env = slices.Concat(s.Vars, proxyVars, []string{tokenVariable + "=" + relay.Token}) // A variable's last value counts.
	cmd.WaitDelay = exitPatience

	dispatch, err := s.newDispatcher(ctx, cmd, sent.views, files)
	if err != nil {
		return 0, err
	}
	if dispatch != nil {
		defer dispatch.turns.close()
	}
	return s.runCommand(cmd, relay, sent, keys, dispatch)
}

// runCommand connects DuckDB's input and output, runs it, and explains a failure.
func (s *Session) runCommand(cmd *exec.Cmd, relay *relay, sent *transcript, keys *writeKeys, dispatch *dispatcher) (int, error) {
	cmd.Stderr = s.Err
	finishOutput := s.connectOutput(cmd)

	var printed errorTail
	if !s.Prompts() {
		cmd.Stderr = io.MultiWriter(&printed, s.Err)
	} else if s.showsText() {
		_, _ = io.WriteString(s.Err, promptAdvice)
		if sent.views != nil {
			_, _ = io.WriteString(s.Err, viewsAdvice)
		}
	}

	unreadable := make(chan error, 1)
	if err := s.connectInput(cmd, sent, dispatch, unreadable); err != nil {
		return 0, err
	}

	status, err := runWithSignals(cmd)
	err = cmp.Or(err, finishOutput())
	switch {
	case len(unreadable) > 0:
		return 0, <-unreadable
	case status == 1 && !relay.used.Load() && s.Extensions == "":
		s.adviseOnInstallation()
	case status != 0:
		s.adviseOnQuotes(printed.text, sent)
		s.adviseOnKeys(printed.text, keys)
		s.adviseOnStatements(printed.text)
	}
	return status, err
}

// connectOutput converts the results if their format needs that. The caller must call finish once DuckDB has exited.
func (s *Session) connectOutput(cmd *exec.Cmd) (finish func() error) {
	var converter interface {
		io.Writer
		finish() error
	}
	switch {
	case s.Format == Spreadsheet:
		converter = &sheetWriter{out: s.Out, terminal: s.OutIsTerminal}
	case s.Format == JSON && !s.Prompts():
		converter = &namesWriter{out: s.Out}
	default:
		cmd.Stdout = s.Out
		return func() error { return nil }
	}

	cmd.Stdout = converter
	cmd.WaitDelay = 0 // A limit would cut off the last rows for a slow reader, such as a pager.
	return converter.finish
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
