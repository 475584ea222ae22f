// Package prompt asks the user at a terminal.
package prompt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// Questions asks the user at a terminal. In a script, each question gets its default answer.
type Questions struct {
	ctx     context.Context
	in      io.Reader
	out     io.Writer
	Enabled bool
}

// New returns questions that are asked only if they are wanted, and standard input and error are terminals.
func New(ctx context.Context, e *process.Env, wanted bool) *Questions {
	return &Questions{ctx: ctx, in: e.In, out: e.Err, Enabled: wanted && output.IsTerminal(e.In) && output.IsTerminal(e.Err)}
}

// Explain prints text before a question, unless no questions are asked.
func (q *Questions) Explain(text string) {
	if q.Enabled {
		fmt.Fprintln(q.out, text)
	}
}

// Ask repeats a question until accept takes the answer. An empty answer stands for fallback.
func (q *Questions) Ask(text, fallback string, accept func(answer string) error) error {
	if !q.Enabled {
		return accept(fallback)
	}
	if fallback != "" {
		text += " [" + fallback + "]"
	}

	for {
		fmt.Fprint(q.out, text+" ")
		answer, err := ReadLine(q.ctx, q.in)
		if err != nil {
			fmt.Fprintln(q.out)
			return errors.New("interrupted: nothing was written")
		}

		err = accept(cmp.Or(units.Trim(answer), fallback))
		if err == nil {
			return nil
		}
		fmt.Fprintln(q.out, " ", escape.Line(err.Error()))
	}
}

// Settle takes the value of a flag, and asks if that is empty.
func (q *Questions) Settle(flag, value, text, fallback string, accept func(answer string) error) error {
	if value == "" && q.Enabled {
		return q.Ask(text, fallback, accept)
	}

	if err := accept(cmp.Or(value, fallback)); err != nil {
		return usage.Errorf("%s: %w", flag, err)
	}
	return nil
}

// AskText accepts any answer.
func (q *Questions) AskText(text, fallback string) (answer string, _ error) {
	err := q.Ask(text, fallback, func(given string) error {
		answer = given
		return nil
	})
	return answer, err
}

// AskFile returns the path of a file that exists, or "".
func (q *Questions) AskFile(text string) (path string, _ error) {
	err := q.Ask(text, "", func(given string) error {
		if given == "" {
			return nil
		}

		// The answer is not repeated, because it may be the secret itself.
		meant, err := location.Path(given)
		if err != nil {
			return fmt.Errorf("the path %w", err)
		}
		if _, err := os.Stat(meant); err != nil {
			return errors.New("there is no such file")
		}
		path = meant
		return nil
	})
	return path, err
}

// ReadLine reads from a terminal, where each read returns one line.
func ReadLine(ctx context.Context, terminal io.Reader) (string, error) {
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() { // It may outlive ctx, because reading cannot be interrupted.
		line := make([]byte, 4096) // the longest that a terminal delivers
		n, err := terminal.Read(line)
		read <- result{string(line[:n]), err}
	}()

	select {
	case r := <-read:
		return r.line, r.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
