package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/cli/demo"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/datadir"
)

// serviceFile holds the settings of the .deb and .rpm packages and of the Helm chart.
const serviceFile = "/etc/korvet/korvet.yml"

// namesInstallation matches the flags and variables that select a Redis or a store. The service's credentials and
// namespace must not be applied to those.
var namesInstallation = regexp.MustCompile(
	`(?i)^(--)?korvet.((storage.local.)?redis.(uri|host|port|child=|sentinel.nodes|data.dir)|storage.remote.path)|^--korvet.peers=`)

// redisFlags select the settings of a command that works on Redis or the store directly.
type redisFlags struct {
	file, uri string
	values    *config.Values // of the settings that were loaded last
}

func (f *redisFlags) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.file, "config", "",
		"YAML settings `file` (default ./"+config.DefaultFile+", or "+serviceFile+" if no Redis or store is given)")
	flags.StringVar(&f.uri, "redis-uri", "",
		"Redis `uri` to use instead of korvet.redis.uri: redis://[user:password@]host[:port][/database]")
}

// findFile returns the settings file to read, or "" if there is none.
func (f *redisFlags) findFile(e *env) string {
	if _, err := os.Stat(config.DefaultFile); err == nil || f.file != "" {
		return cmp.Or(f.file, config.DefaultFile)
	}
	_, err := os.Stat(e.serviceFile)
	if errors.Is(err, fs.ErrNotExist) || f.namesRedis(e) {
		return ""
	}
	return e.serviceFile
}

// load reads the settings for a command that changes a cluster. It fails if the environment or the profile names
// another cluster than they lead to.
func (f *redisFlags) load(e *env) (*config.Config, error) {
	c, err := f.loadUnchecked(e)
	if err != nil {
		return nil, err
	}
	return c, f.checkRedis(e, c, nil)
}

// loadToInspect is load for a command that changes nothing, and so only warns of another cluster.
func (f *redisFlags) loadToInspect(e *env) (*config.Config, error) {
	c, err := f.loadOrDemo(e)
	if err != nil {
		return nil, err
	}
	if err := f.checkRedis(e, c, nil); err != nil {
		e.warn(err.Error())
	}
	return c, nil
}

// given reports whether a flag gives settings, or a variable names a Redis or a store.
func (f *redisFlags) given(e *env) bool { return len(e.settings) > 0 || f.namesRedis(e) }

// usesDefaults reports whether neither a flag, a variable nor a readable file says where the installation is.
func (f *redisFlags) usesDefaults(e *env) bool {
	if f.given(e) {
		return false
	}
	file := f.findFile(e)
	return file == "" || unix.Access(file, unix.R_OK) != nil
}

func (f *redisFlags) loadOrDemo(e *env) (*config.Config, error) {
	c, err := f.loadUnchecked(e)
	if err != nil {
		return nil, err
	}
	return f.orDemo(e, c), nil
}

// orDemo returns the settings of the running demo if the user has named no cluster and c leads to none, and otherwise c.
func (f *redisFlags) orDemo(e *env, c *config.Config) *config.Config {
	settings := demo.RunningSettings()
	if settings == nil || !f.usesDefaults(e) || e.ambientConnection().named || !datadir.FindsNothing(c) {
		return c
	}

	ofDemo, _, err := config.Load(config.Sources{NoFile: true, Flags: settings})
	if err != nil {
		e.warn("cannot use the running demo: " + err.Error())
		return c
	}

	fmt.Fprintln(e.err, "korvet: using the running demo in", ofDemo.Redis.DataDir)
	located, _ := datadir.Locate(*ofDemo)
	return located
}

// loadUnchecked reads the settings. A user who may not read the service's file gets a warning and the defaults.
func (f *redisFlags) loadUnchecked(e *env) (*config.Config, error) {
	file := f.file
	if file == "" && e.serviceFile != "" && f.findFile(e) == e.serviceFile {
		if _, err := secretfile.Read(e.serviceFile); err != nil {
			e.warn(fmt.Sprintf(
				"using the default settings: %v; to use the service's, run the command with 'sudo -u korvet'", err))
		} else if own, ok := datadir.RunningChild(config.Config{}); ok {
			return nil, fmt.Errorf("this machine has two installations: choose the service with --config %s, "+
				"or your own broker with --redis-uri %s", e.serviceFile, own)
		} else {
			file = e.serviceFile
			fmt.Fprintln(e.err, "korvet: using the settings in", file)
		}
	}
	if err := e.addServiceVariables(file); err != nil {
		e.warn(err.Error())
	}
	return f.loadFile(e, file)
}

// loadFile applies --redis-uri to metadata and messages alike. Settings without a Redis lead to a running child Redis.
func (f *redisFlags) loadFile(e *env, file string) (*config.Config, error) {
	flags := e.settings
	if f.uri != "" {
		flags = append(slices.Clip(flags), "--korvet.redis.uri="+f.uri, "--korvet.storage.local.redis.uri="+f.uri)
	}
	c, values, err := e.loadConfig(file, flags)
	if err != nil {
		return nil, err
	}
	f.values = values

	c, warning := datadir.Locate(*c)
	if warning != "" {
		e.warn(warning)
	}
	return c, nil
}

// addServiceVariables applies the systemd unit's EnvironmentFile if file is the service's.
func (e *env) addServiceVariables(file string) error {
	if file == "" || file != e.serviceFile {
		return nil
	}
	if err := e.addVariables(filepath.Join(filepath.Dir(file), "environment")); err != nil &&
		!errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the service's variables are not applied: %w", err)
	}
	return nil
}

// addVariables sets the variables of a file of NAME=value lines, unless they are set already.
func (e *env) addVariables(path string) error {
	text, err := secretfile.Read(path)
	for _, line := range slices.Backward(strings.Split(string(text), "\n")) { // the last assignment wins
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || strings.ContainsAny(name, "#; ") || variable(e.vars, name) != "" {
			continue
		}
		if n := len(value); n > 1 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
			value = value[1 : n-1]
		}
		e.vars = append(e.vars, name+"="+value)
		e.serviceVars++
		if !strings.HasPrefix(name, "KORVET_") { // cloud SDKs read the process's environment
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}
