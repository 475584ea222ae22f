package cli

import (
	"cmp"
	"fmt"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
)

// otherStore names a store beside the cluster's, by a location or by a settings file.
type otherStore struct{ location, file string }

func (s otherStore) isNamedOnce() bool { return (s.location == "") != (s.file == "") }

// load returns settings with the store as their remote tier. A location is reached with the present S3 and
// HDFS settings.
func (s otherStore) load(e *env, present *config.Config) (*config.Config, error) {
	sources := config.Sources{File: s.file, Warn: e.warn}
	if s.location != "" {
		sources = config.Sources{NoFile: true, Flags: []string{"--" + backend.RemotePathSetting + "=" + s.location}}
	}
	c, _, err := config.Load(sources)
	if err != nil {
		return nil, fmt.Errorf("read the target: %w", err)
	}

	if c.Storage.Remote.Path == "" {
		return nil, fmt.Errorf("%q does not set %s", cmp.Or(s.file, s.location), backend.RemotePathSetting)
	}
	if s.location != "" {
		c.Storage.Remote.S3 = present.Storage.Remote.S3
		c.Storage.Remote.HDFS = present.Storage.Remote.HDFS
	}
	return c, nil
}
