package output

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/cli/escape"
)

func Warning(out io.Writer, message string) {
	fmt.Fprintf(out, "korvet: warning: %s\n", escape.Line(message))
}

func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
