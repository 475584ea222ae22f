package output

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/cli/escape"
)

// Warning prints a message as one line, with its control characters escaped.
func Warning(out io.Writer, message string) {
	fmt.Fprintf(out, "korvet: warning: %s\n", escape.Line(message))
}

// IsTerminal reports whether a reader or writer is a terminal's file.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
