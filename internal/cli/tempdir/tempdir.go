// Package tempdir creates data directories that are removed when the process ends, even if it is killed.
package tempdir

import (
	"fmt"
	"os"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/datadir"
)

// CleanupFlag makes korvet server clean up after ephemeral servers that were killed, and exit.
const CleanupFlag = "remove-leftovers"

// New creates a data directory that ends with this process, after removing those of killed ones.
func New(e *process.Env) (*datadir.Temporary, error) {
	if err := datadir.RemoveLeftovers(); err != nil {
		e.Warn(err.Error())
	}

	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	return datadir.NewTemporary([]string{program, "server", "--" + CleanupFlag})
}
