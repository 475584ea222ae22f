package docscmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
)

const (
	defaultWidth = 80
	maxWidth     = 100 // longer lines are hard to read

	// commandNotFound is the exit code of a shell that cannot find a command.
	commandNotFound = 127
)

// width returns the number of columns at which text is wrapped.
func width(e *process.Env) int {
	file, ok := e.RawOut.(*os.File)
	if !ok {
		return defaultWidth
	}

	size, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
	if err != nil || size.Col == 0 {
		return defaultWidth
	}
	return min(int(size.Col), maxWidth)
}

// show prints text, through a pager if the output is a terminal and there is one.
func show(e *process.Env, text string) error {
	if pager := findPager(e); pager != "" && output.IsTerminal(e.RawOut) {
		err := runPager(e, pager, text)
		exit, exited := errors.AsType[*exec.ExitError](err)
		if !exited || exit.ExitCode() != commandNotFound {
			return err
		}
	}

	_, err := io.WriteString(e.Out, text)
	return err
}

// findPager returns a command line for the shell, or "" for none. An empty PAGER asks for none.
func findPager(e *process.Env) string {
	if pager := e.Variable("PAGER"); pager != "" || slices.Contains(e.Vars, "PAGER=") {
		return pager
	}
	if _, err := exec.LookPath("less"); err != nil || e.Variable("TERM") == "dumb" {
		return ""
	}
	return "less"
}

// runPager does not end the pager at Ctrl-C, because less uses that key to cancel a search.
func runPager(e *process.Env, pager, text string) error {
	cmd := exec.Command("/bin/sh", "-c", "trap : INT; "+pager)
	cmd.Stdin = strings.NewReader(text)
	cmd.Stdout = e.RawOut
	cmd.Stderr = e.Err
	// With these options, less leaves the text on the screen, and ends at once if it fits. The user's own LESS wins.
	cmd.Env = append([]string{"LESS=FX"}, e.Vars...)

	if err := cmd.Run(); err != nil {
		return fmt.Errorf("run the pager %q: %w", pager, err)
	}
	return nil
}
