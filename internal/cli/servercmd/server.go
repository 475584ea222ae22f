// Package servercmd implements korvet server, korvet worker and the health check of their container.
package servercmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/serve"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/tempdir"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
)

const serverHelp = `Run a broker on the Redis in korvet.redis.uri. Without that setting, it starts its own Redis.

It listens on loopback. Other machines can connect if it has logins, or with --korvet.allow-anonymous.

With --ephemeral it is a broker for tests, on loopback. Its own Redis and its tables end with it, and it prints its
addresses as one line of JSON when it is ready. With --korvet.broker.port=0 it takes free ports.

The settings that are needed most:`

// mainSettingsHelp returns a line for each main setting that has an example.
func mainSettingsHelp() string {
	var help strings.Builder
	for _, group := range config.MainSettings() {
		for _, setting := range group.Settings {
			if setting.Example != "" {
				flag := "--" + setting.Name + "=" + setting.Example
				fmt.Fprintf(&help, "\n  %-35s %s", flag, strings.ReplaceAll(setting.Meaning, "`", ""))
			}
		}
	}
	return help.String()
}

// New returns korvet server.
func New(e *process.Env) *cobra.Command {
	cmd := newProcess(e, "server", "Run a broker", serverHelp+mainSettingsHelp())
	cmd.Example = `  korvet server
  korvet server --config /etc/korvet/korvet.yml
  korvet server --korvet.redis.uri=redis://redis.internal:6379 --korvet.broker.port=9093
  korvet server --ephemeral --korvet.broker.port=0`

	flags := cmd.Flags()
	ephemeral := flags.Bool("ephemeral", false, "run a broker for tests, whose data ends with it")
	removeLeftovers := flags.Bool(tempdir.CleanupFlag, false, "clean up after ephemeral brokers that were killed")
	_ = flags.MarkHidden(tempdir.CleanupFlag) // it exists
	runLasting := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case *removeLeftovers:
			return datadir.RemoveLeftovers()
		case *ephemeral:
			return serveEphemeral(cmd.Context(), e, flags.Lookup("config").Value.String())
		}
		return runLasting(cmd, args)
	}
	return cmd
}

// newProcess returns a command that runs until it is stopped. The fixed settings override the file and the environment,
// which several processes may share. A flag that contradicts them is an error.
func newProcess(e *process.Env, use, short, long string, fixed ...string) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: use, Short: short, Long: long + settings.Help,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkFixed(use, e.Settings, fixed); err != nil {
				return usage.Error(err)
			}
			o, err := serve.Options(e, settings.Sources(e, file, slices.Concat(e.Settings, fixed)))
			if err != nil {
				return err
			}
			return serve.Run(cmd.Context(), o)
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "YAML settings `file` (default "+config.DefaultFile+", if it exists)")
	return cmd
}

// checkFixed returns an error if a flag gives a fixed setting another value.
func checkFixed(use string, flags, fixed []string) error {
	for _, set := range fixed {
		name, value, _ := strings.Cut(set, "=")
		for _, flag := range flags {
			if n, v, _ := strings.Cut(flag, "="); n == name && !strings.EqualFold(v, value) {
				return fmt.Errorf("%s contradicts korvet %s, which is korvet server with %s: remove the flag",
					flag, use, set)
			}
		}
	}
	return nil
}

// serveEphemeral reads a settings file only if one is named.
func serveEphemeral(ctx context.Context, e *process.Env, file string) error {
	fixed := []string{"--korvet.broker.enabled=true"} // a worker alone would use the Redis on localhost
	if err := checkFixed("server --ephemeral", e.Settings, fixed); err != nil {
		return usage.Error(err)
	}

	sources := settings.Sources(e, file, slices.Concat(e.Settings, fixed))
	sources.NoFile = file == ""
	return serve.Ephemeral(ctx, e, sources)
}
