package settings

import (
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/cgroup"
)

// Load loads the settings and applies every check of the server's start that needs no connection.
func Load(e *process.Env, file string, flags []string) (*config.Config, *config.Values, error) {
	return LoadSources(Sources(e, file, flags))
}

// Sources combines a file and --korvet.* flags with the process's variables and memory limit.
func Sources(e *process.Env, file string, flags []string) config.Sources {
	return config.Sources{File: file, Env: e.Vars, Flags: flags, Warn: e.Warn, MemoryLimit: cgroup.MemoryLimit()}
}

// LoadSources is Load for sources that the caller has chosen.
func LoadSources(sources config.Sources) (*config.Config, *config.Values, error) {
	c, values, err := config.Load(sources)
	if err != nil {
		return nil, nil, err
	}
	return c, values, backend.ValidateSettings(c)
}
