package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// questions asks the user at a terminal. In a script, each question gets its default answer.
type questions struct {
	ctx     context.Context
	in      io.Reader
	out     io.Writer
	enabled bool
}

func (e *env) questions(ctx context.Context, wanted bool) *questions {
	return &questions{ctx: ctx, in: e.in, out: e.err, enabled: wanted && isTerminal(e.in) && isTerminal(e.err)}
}

func (q *questions) explain(text string) {
	if q.enabled {
		fmt.Fprintln(q.out, text)
	}
}

// ask repeats a question until accept takes the answer. An empty answer stands for fallback.
func (q *questions) ask(text, fallback string, accept func(answer string) error) error {
	if !q.enabled {
		return accept(fallback)
	}
	if fallback != "" {
		text += " [" + fallback + "]"
	}

	for {
		fmt.Fprint(q.out, text+" ")
		answer, err := readLine(q.ctx, q.in)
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

// settle takes the value of a flag, and asks if that is empty.
func (q *questions) settle(flag, value, text, fallback string, accept func(answer string) error) error {
	if value == "" && q.enabled {
		return q.ask(text, fallback, accept)
	}

	if err := accept(cmp.Or(value, fallback)); err != nil {
		return usageError{fmt.Errorf("%s: %w", flag, err)}
	}
	return nil
}

func (q *questions) askText(text, fallback string) (answer string, _ error) {
	err := q.ask(text, fallback, func(given string) error {
		answer = given
		return nil
	})
	return answer, err
}

// askFile returns the path of a file that exists, or "".
func (q *questions) askFile(text string) (path string, _ error) {
	err := q.ask(text, "", func(given string) error {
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

// readLine reads from a terminal, where each read returns one line.
func readLine(ctx context.Context, terminal io.Reader) (string, error) {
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
