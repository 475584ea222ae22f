package duckdb

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// timerCommand turns on DuckDB's timer, which prints to standard output even while results are discarded.
var timerCommand = regexp.MustCompile(`(?m)^\.timer\b.*$`)

// quietInitFile returns an unnamed copy of ~/.duckdbrc without its timer, or nil if DuckDB may read the original. Such a
// file often creates secrets, which prints a table, so a script must run it with quietStart.
func (s *Session) quietInitFile() (*os.File, error) {
	path := filepath.Join(s.variable("HOME"), ".duckdbrc")
	text, err := os.ReadFile(path)
	if err != nil || !filepath.IsAbs(path) || s.printsToTerminal() {
		return nil, nil
	}

	file, err := os.CreateTemp("", "korvet-duckdbrc-")
	if err != nil {
		return nil, fmt.Errorf("copy %s: %w", path, err)
	}
	removeErr := os.Remove(file.Name()) // The secrets must not outlive this process.
	_, err = file.WriteAt(timerCommand.ReplaceAll(text, nil), 0)
	if err != nil || removeErr != nil {
		return nil, fmt.Errorf("copy %s: %w", path, errors.Join(err, removeErr, file.Close()))
	}
	return file, nil
}

// quietStart returns the options that run DuckDB's first extra file in place of ~/.duckdbrc, and discard its results.
func quietStart() []string {
	args := []string{"-no-init"}
	for _, command := range []string{
		".output " + os.DevNull, ".read /dev/fd/3", ".echo off", ".timer off", ".changes off", ".output",
	} {
		args = append(args, "-cmd", command)
	}
	return args
}
