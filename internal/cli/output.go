package cli

import (
	"fmt"
	"io"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config/redact"
)

func printError(out io.Writer, err error) {
	fmt.Fprintf(escape.Writer(out), "korvet: %s\n", redact.Text(err.Error()))
}

// checkedWriter keeps the first write error, so that a command whose output was lost does not exit with 0.
type checkedWriter struct {
	out io.Writer
	err atomic.Pointer[error]
}

func (w *checkedWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	if err != nil {
		w.err.CompareAndSwap(nil, &err)
	}
	return n, err
}

func (w *checkedWriter) failure() error {
	if err := w.err.Load(); err != nil {
		return *err
	}
	return nil
}
