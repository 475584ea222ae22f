// Package settings finds and loads a broker's settings for a command: from flags, a file, the installed service or the
// running demo. It checks that they lead to the cluster that the user has named.
package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/datadir"
)

// ServiceFile holds the settings of the .deb and .rpm packages and of the Helm chart.
const ServiceFile = "/etc/korvet/korvet.yml"

// namesInstallation matches the flags and variables that select a Redis or a store. The service's credentials and
// namespace must not be applied to those.
var namesInstallation = regexp.MustCompile(
	`(?i)^(--)?korvet.((storage.local.)?redis.(uri|host|port|child=|sentinel.nodes|data.dir)|storage.remote.path)|^--korvet.peers=`)

// Flags select the settings of a command that works on Redis or the store directly.
type Flags struct {
	File   string
	uri    string
	Values *config.Values // of the settings that were loaded last
}

// Define adds --config and --redis-uri.
func (f *Flags) Define(flags *pflag.FlagSet) {
	flags.StringVar(&f.File, "config", "",
		"YAML settings `file` (default ./"+config.DefaultFile+", or "+ServiceFile+" if no Redis or store is given)")
	flags.StringVar(&f.uri, "redis-uri", "",
		"Redis `uri` to use instead of korvet.redis.uri: redis://[user:password@]host[:port][/database]")
}

// FindFile returns the settings file to read, or "" if there is none.
func (f *Flags) FindFile(e *process.Env) string {
	if _, err := os.Stat(config.DefaultFile); err == nil || f.File != "" {
		return cmp.Or(f.File, config.DefaultFile)
	}
	_, err := os.Stat(e.ServiceFile)
	if errors.Is(err, fs.ErrNotExist) || f.namesRedis(e) {
		return ""
	}
	return e.ServiceFile
}

// Load reads the settings for a command that changes a cluster. It fails if the environment or the profile names
// another cluster than they lead to.
func (f *Flags) Load(e *process.Env) (*config.Config, error) {
	c, err := f.LoadUnchecked(e)
	if err != nil {
		return nil, err
	}
	return c, f.CheckRedis(e, c, nil)
}

// LoadToInspect is Load for a command that changes nothing, and so only warns of another cluster.
func (f *Flags) LoadToInspect(e *process.Env) (*config.Config, error) {
	c, err := f.LoadOrDemo(e)
	if err != nil {
		return nil, err
	}
	if err := f.CheckRedis(e, c, nil); err != nil {
		e.Warn(err.Error())
	}
	return c, nil
}

// Given reports whether a flag gives settings, or a variable names a Redis or a store.
func (f *Flags) Given(e *process.Env) bool { return len(e.Settings) > 0 || f.namesRedis(e) }

// UsesDefaults reports whether neither a flag, a variable nor a readable file says where the installation is.
func (f *Flags) UsesDefaults(e *process.Env) bool {
	if f.Given(e) {
		return false
	}
	file := f.FindFile(e)
	return file == "" || unix.Access(file, unix.R_OK) != nil
}

// LoadOrDemo is LoadUnchecked followed by OrDemo.
func (f *Flags) LoadOrDemo(e *process.Env) (*config.Config, error) {
	c, err := f.LoadUnchecked(e)
	if err != nil {
		return nil, err
	}
	return f.OrDemo(e, c), nil
}

// OrDemo returns the settings of the running demo if the user has named no cluster and c leads to none, and otherwise c.
func (f *Flags) OrDemo(e *process.Env, c *config.Config) *config.Config {
	settings := demo.RunningSettings()
	if settings == nil || !f.UsesDefaults(e) || connection.Ambient(e).Named || !backend.AwaitsChild(c.Redis) {
		return c
	}

	ofDemo, _, err := config.Load(config.Sources{NoFile: true, Flags: settings})
	if err != nil {
		e.Warn("cannot use the running demo: " + err.Error())
		return c
	}

	fmt.Fprintln(e.Err, "korvet: using the running demo in", ofDemo.Redis.DataDir)
	return datadir.Locate(*ofDemo)
}

// LoadUnchecked reads the settings. A user who may not read the service's file gets a warning and the defaults.
func (f *Flags) LoadUnchecked(e *process.Env) (*config.Config, error) {
	file := f.File
	if file == "" && e.ServiceFile != "" && f.FindFile(e) == e.ServiceFile {
		if _, err := secretfile.Read(e.ServiceFile); err != nil {
			e.Warn(fmt.Sprintf(
				"using the default settings: %v; to use the service's, run the command with 'sudo -u korvet'", err))
		} else if own, ok := datadir.RunningChild(config.Config{}); ok {
			return nil, fmt.Errorf("this machine has two installations: choose the service with --config %s, "+
				"or your own broker with --redis-uri %s", e.ServiceFile, own)
		} else {
			file = e.ServiceFile
			fmt.Fprintln(e.Err, "korvet: using the settings in", file)
		}
	}
	if err := e.AddServiceVariables(file); err != nil {
		e.Warn(err.Error())
	}
	return f.LoadFile(e, file)
}

// LoadFile applies --redis-uri to metadata and messages alike. Settings without a Redis lead to a running child Redis.
func (f *Flags) LoadFile(e *process.Env, file string) (*config.Config, error) {
	flags := e.Settings
	if f.uri != "" {
		flags = append(slices.Clip(flags), "--korvet.redis.uri="+f.uri, "--korvet.storage.local.redis.uri="+f.uri)
	}
	c, values, err := Load(e, file, flags)
	if err != nil {
		return nil, err
	}
	f.Values = values
	return datadir.Locate(*c), nil
}
