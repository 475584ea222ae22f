package duckdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/korvet-io/korvet/internal/input/textfile"
)

// betweenFiles ends the last statement of a file, which may end in a comment or without a semicolon.
const betweenFiles = "\n;\n"

// Prompts reports whether a person types the statements into DuckDB.
func (s *Session) Prompts() bool { return s.Query == "" && len(s.Files) == 0 && s.InIsTerminal }

// connectInput decodes a script as it arrives, and sends a failure to unreadable. Input beside a query is data, and stays
// as it is.
func (s *Session) connectInput(cmd *exec.Cmd, sent *transcript, dispatch *dispatcher, unreadable chan<- error) error {
	if s.Query != "" || s.Prompts() {
		cmd.Stdin = s.In
		return nil
	}

	pipe, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	go func() { // It may outlive DuckDB, because reading standard input cannot be interrupted.
		err := s.sendInput(pipe, sent, dispatch)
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

// sendInput takes nil for dispatch if all statements are for DuckDB.
func (s *Session) sendInput(duckDB io.Writer, sent *transcript, dispatch *dispatcher) error {
	if dispatch == nil {
		return s.sendScripts(withoutNUL{duckDB}, sent)
	}

	dispatch.duckDB = duckDB
	if err := s.sendScripts(withoutNUL{dispatch}, sent); err != nil {
		return err
	}
	return dispatch.finish()
}

func (s *Session) sendScripts(out io.Writer, sent *transcript) error {
	if len(s.Files) == 0 {
		// Decoding results means waiting for the end of the script, and a person may be watching a slow pipe.
		return s.sendScript(out, sent, s.In, s.Format == Spreadsheet)
	}

	for i, file := range s.Files {
		if i > 0 {
			if _, err := io.WriteString(io.MultiWriter(sent, out), betweenFiles); err != nil {
				return err
			}
		}
		if err := s.sendScript(out, sent, file, s.showsText()); err != nil {
			return err
		}
	}
	return nil
}

func (s *Session) sendScript(out io.Writer, sent *transcript, in io.Reader, textResults bool) error {
	decoded, err := textfile.Decode(in)
	if err != nil {
		return err
	}
	script := io.TeeReader(decoded, sent)

	var start []byte
	if textResults {
		start, err = io.ReadAll(io.LimitReader(script, maxScriptBytes+1))
		switch {
		case err != nil:
			return err
		case len(start) <= maxScriptBytes:
			_, err = io.WriteString(out, s.withTextResults(string(start)))
			return err
		case s.Format == Spreadsheet:
			return fmt.Errorf("--spreadsheet takes up to %d MiB of statements in each file", maxScriptBytes>>20)
		}
	}

	_, err = io.Copy(out, io.MultiReader(bytes.NewReader(start), script))
	return err
}

// withoutNUL refuses a NUL byte, after which DuckDB would silently skip a part of the script.
type withoutNUL struct{ out io.Writer }

func (w withoutNUL) Write(p []byte) (int, error) {
	if bytes.IndexByte(p, 0) >= 0 {
		return 0, errors.New("the input has a NUL byte, so it is binary or changes its encoding: save it as UTF-8")
	}
	return w.out.Write(p)
}
