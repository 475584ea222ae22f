package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/config"
)

func newServer(e *env) *cobra.Command {
	return newProcess(e, "server", "Run a broker", `Run a broker on the Redis in korvet.redis.uri. Without that setting, it uses the Redis on localhost:6379, or starts
its own if none is running.`)
}

// newProcess returns a command that runs until it is stopped. The fixed settings override the file and the environment,
// which several processes may share. A flag that contradicts them is an error.
func newProcess(e *env, use, short, long string, fixed ...string) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: use, Short: short, Long: long + settingsHelp,
		Args:        noArgs,
		Annotations: settingsAnnotation,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkFixed(use, e.settings, fixed); err != nil {
				return usageError{err}
			}
			c, values, err := e.loadConfig(file, slices.Concat(e.settings, fixed))
			if err != nil {
				return err
			}
			log, err := app.NewLogger(c.Log, e.err)
			if err != nil {
				return err
			}
			return serve(cmd.Context(),
				app.Options{Config: c, Kafka: c.Kafka(values), Values: values.All(), Version: version(), Log: log,
					Out: e.err})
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

// serve runs a broker until it fails or ctx ends, which is not an error.
func serve(ctx context.Context, o app.Options) error {
	for {
		err := serveOnce(ctx, o)
		if !errors.Is(err, app.ErrRestart) {
			return err
		}
		o.Log.Info(err.Error())
	}
}

func serveOnce(ctx context.Context, o app.Options) error {
	broker, err := app.Start(ctx, o)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer broker.Stop()
	running, stop := context.WithCancel(ctx)
	defer stop()
	go broker.ManageMemory(running)
	select {
	case <-ctx.Done():
		o.Log.Info("stopping")
		return nil
	case err := <-broker.Failed():
		return err
	}
}

// unlessStopped ignores the error of a start that a signal interrupted.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}
