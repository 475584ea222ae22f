package recovery

import (
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// NewSource describes an open store, with the settings for its recovery file.
func NewSource(c *config.Config, settings remote.Settings, store objstore.Store) Source {
	file := &c.Storage.Remote.RecoveryFile
	return Source{Settings: settings, Store: store, IgnoreBackups: !file.Enabled, Key: file.Key}
}

// EvidenceSource is where to look for signs that Redis has lost data. The tier in the data directory was not asked for,
// so its backup alone does not stop a broker whose Redis was emptied.
func EvidenceSource(c *config.Config, settings remote.Settings, store objstore.Store) Source {
	source := NewSource(c, settings, store)
	source.IgnoreBackups = source.IgnoreBackups || c.Storage.Remote.InDataDir
	return source
}
