package cli

import (
	"fmt"
	"io"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config/redact"
)

func printError(out io.Writer, err error) {
	fmt.Fprintf(escape.Writer(out), "korvet: %s\n", redact.Text(err.Error()))
}

func printWarning(out io.Writer, message string) {
	fmt.Fprintf(out, "korvet: warning: %s\n", escape.Line(message))
}

func (e *env) warn(message string) { printWarning(e.err, message) }

// dataOut is standard output for data that will be read back. It is escaped only on a terminal.
func (e *env) dataOut() io.Writer {
	if isTerminal(e.rawOut) {
		return e.out
	}
	return e.rawOut
}
