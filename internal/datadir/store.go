package datadir

import (
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
)

// storeFile, in a data directory, holds the namespace's folder in the store that its broker has last used.
const storeFile = "store.txt"

func storeFolder(c *config.Config) string {
	settings := backend.RemoteSettings(c)
	return settings.NamespaceFolder()
}

// RecordStore notes that the broker of a data directory uses the settings' store.
func RecordStore(dir string, c *config.Config) {
	if c.Storage.Remote.Path != "" && !UsesStore(dir, c) {
		// If this fails, a move asks the operator whether the broker has stopped.
		_ = os.WriteFile(filepath.Join(dir, storeFile), []byte(storeFolder(c)), 0o600)
	}
}

// UsesStore reports whether a data directory is known to belong to the cluster of the settings' store.
func UsesStore(dir string, c *config.Config) bool {
	recorded, _ := os.ReadFile(filepath.Join(dir, storeFile)) // 0.5.0 wrote none
	return c.Storage.Remote.InDataDir || string(recorded) == storeFolder(c)
}
