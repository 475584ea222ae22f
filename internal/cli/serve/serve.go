// Package serve runs a broker in the command's process until it is stopped.
package serve

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
)

// Options loads a broker's settings. Its log goes to standard error.
func Options(e *process.Env, sources config.Sources) (app.Options, error) {
	c, values, err := settings.LoadSources(sources)
	if err != nil {
		return app.Options{}, err
	}
	log, err := app.NewLogger(c.Log, e.Err)
	if err != nil {
		return app.Options{}, err
	}
	return app.Options{
		Config: c, Kafka: c.Kafka(values), Values: values.All(), Version: version.String(), Log: log, Out: e.Err,
		InContainer: sources.InContainer(),
	}, nil
}

// Run runs a broker until it fails or ctx ends, which is not an error.
func Run(ctx context.Context, o app.Options) error {
	for {
		err := runOnce(ctx, o, func(*app.Broker) error { return nil })
		if !errors.Is(err, app.ErrRestart) {
			return err
		}
		o.Log.Info(err.Error())
	}
}

// runOnce calls onReady when the broker serves clients.
func runOnce(ctx context.Context, o app.Options, onReady func(*app.Broker) error) error {
	broker, err := app.Start(ctx, o)
	if err != nil {
		return UnlessStopped(ctx, err)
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

// UnlessStopped ignores the error of a start that a signal interrupted.
func UnlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}
