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
	"github.com/korvet-io/korvet/internal/datadir"
)

const serverHelp = `Run a broker on the Redis in korvet.redis.uri. Without that setting, it uses the Redis on localhost:6379, or starts
its own if none is running.

With --ephemeral it is a broker for tests, on loopback. Its own Redis and its tables end with it, and it prints its
addresses as one line of JSON when it is ready. With --korvet.broker.port=0 it takes free ports.

The settings that are needed most:
  --korvet.broker.port=9092           the port for Kafka clients
  --korvet.broker.advertised-host=H   the name by which clients on other machines reach this broker
  --korvet.http.port=8080             the port of the console, the schema registry and the catalog
  --korvet.redis.uri=URI              a Redis to use instead of the broker's own
  --korvet.redis.data-dir=DIR         the directory of the broker's own Redis
  --korvet.storage.remote.path=URI    the bucket or directory for tables
  --korvet.broker.id=0                unique among the brokers of a cluster
  --korvet.peers=A,B,C                the machines of a replicated cluster
  --korvet.peer-secret-file=FILE      the secret that those machines share
  --korvet.memory-budget=1GB          the broker's memory, without Redis's`

func newServer(e *env) *cobra.Command {
	cmd := newProcess(e, "server", "Run a broker", serverHelp)
	flags := cmd.Flags()
	ephemeral := flags.Bool("ephemeral", false, "run a broker for tests, whose data ends with it")
	removeLeftovers := flags.Bool(removeLeftoversFlag, false, "clean up after ephemeral brokers that were killed")
	_ = flags.MarkHidden(removeLeftoversFlag) // it exists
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
			o, err := e.brokerOptions(e.sources(file, slices.Concat(e.settings, fixed)))
			if err != nil {
				return err
			}
			return serve(cmd.Context(), o)
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "YAML settings `file` (default "+config.DefaultFile+", if it exists)")
	return cmd
}

func (e *env) brokerOptions(sources config.Sources) (app.Options, error) {
	c, values, err := loadSources(sources)
	if err != nil {
		return app.Options{}, err
	}
	log, err := app.NewLogger(c.Log, e.err)
	if err != nil {
		return app.Options{}, err
	}
	return app.Options{
		Config: c, Kafka: c.Kafka(values), Values: values.All(), Version: version(), Log: log, Out: e.err,
		InContainer: sources.InContainer(),
	}, nil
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
		err := serveOnce(ctx, o, func(*app.Broker) error { return nil })
		if !errors.Is(err, app.ErrRestart) {
			return err
		}
		o.Log.Info(err.Error())
	}
}

// serveOnce calls onReady when the broker serves clients.
func serveOnce(ctx context.Context, o app.Options, onReady func(*app.Broker) error) error {
	broker, err := app.Start(ctx, o)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer broker.Stop()
	running, stop := context.WithCancel(ctx)
	defer stop()
	go broker.ManageMemory(running)
	ready := broker.Ready()
	for {
		select {
		case <-ready:
			ready = nil
			if err := onReady(broker); err != nil {
				return err
			}
		case <-ctx.Done():
			o.Log.Info("stopping")
			return nil
		case err := <-broker.Failed():
			return err
		}
	}
}

// unlessStopped ignores the error of a start that a signal interrupted.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}
