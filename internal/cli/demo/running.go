package demo

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// machinesPrefix begins the name of a replicated demo's folder, which has a data directory for each machine.
const machinesPrefix = "machines-"

// DefaultDir returns the directory of a demo that is given none.
func DefaultDir() (string, error) { return redisproc.DefaultDir("demo") }

func tierSetting(machinesDir string) string {
	return "korvet.storage.remote.path=file://" + filepath.Join(machinesDir, "tier")
}

// RunningSettings returns the settings with which commands find the demo that runs in DefaultDir, or nil if none does.
func RunningSettings() []string {
	dir, err := DefaultDir()
	if err != nil {
		return nil
	}

	settings := []string{"korvet.broker.host=" + loopback, "korvet.http.host=" + loopback}
	if redisproc.HasOwner(dir) {
		return append(settings, "korvet.redis.data-dir="+dir)
	}

	names, _ := fs.Glob(os.DirFS(dir), machinesPrefix+"*/[0-9]") // The pattern is valid.
	for _, name := range names {
		machine := filepath.Join(dir, name)
		if redisproc.HasOwner(machine) {
			return append(settings, "korvet.redis.data-dir="+machine, tierSetting(filepath.Dir(machine)))
		}
	}
	return nil
}
