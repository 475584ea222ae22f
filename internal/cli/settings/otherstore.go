package settings

import (
	"cmp"
	"fmt"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
)

// OtherStore names a store beside the cluster's, by a location or by a settings file.
type OtherStore struct{ Location, File string }

// IsNamedOnce reports whether exactly one of Location and File is set.
func (s OtherStore) IsNamedOnce() bool { return (s.Location == "") != (s.File == "") }

// Load returns settings with the store as their remote tier. A location is reached with the present S3 and
// HDFS settings.
func (s OtherStore) Load(e *process.Env, present *config.Config) (*config.Config, error) {
	sources := config.Sources{File: s.File, Warn: e.Warn}
	if s.Location != "" {
		sources = config.Sources{NoFile: true, Flags: []string{"--" + backend.RemotePathSetting + "=" + s.Location}}
	}
	c, _, err := config.Load(sources)
	if err != nil {
		return nil, fmt.Errorf("read the target: %w", err)
	}

	if c.Storage.Remote.Path == "" {
		return nil, fmt.Errorf("%q does not set %s", cmp.Or(s.File, s.Location), backend.RemotePathSetting)
	}
	if s.Location != "" {
		c.Storage.Remote.S3 = present.Storage.Remote.S3
		c.Storage.Remote.HDFS = present.Storage.Remote.HDFS
	}
	return c, nil
}
