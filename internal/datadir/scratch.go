package datadir

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/config"
)

// Scratch returns the directory for temporary files. It is the system's, unless that is missing or read-only, as in
// many containers. It is then a folder of the data directory, which may not exist yet.
func Scratch(c *config.Config) string {
	dir, err := Dir(c)
	if err != nil || isWritable(os.TempDir()) {
		return os.TempDir()
	}
	return filepath.Join(dir, "tmp")
}

func isWritable(dir string) bool { return unix.Access(dir+"/", unix.W_OK|unix.X_OK) == nil }
