// Package eitherway chooses whether a command asks a broker, or uses Redis and the store with a broker's settings. See
// docs/adr/asking-a-broker.md.
package eitherway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Help is the paragraph that explains the choice in a command's help.
const Help = `

It asks the broker that -b, a variable or a profile names. With a broker's settings instead, such as --config, it uses
Redis and the store directly, and no broker has to be running.`

// Work is what a command does if it can ask a broker, or use a broker's settings.
type Work[T any] struct {
	Settings  *settings.Flags
	Broker    *connection.Flags
	Timeout   time.Duration // of Ask, including the connection; 0 means none
	NeedsTier bool
	Changes   bool // settings of another cluster than the named one are an error, not a warning

	// Ask must change nothing before the broker has accepted a first request, because Direct may follow a refusal.
	Ask    func(context.Context, *kgo.Client) (T, error)
	Direct func(*config.Config) (T, error)
}

// Run chooses the way: the settings that the user gives, else the broker that the user has named, else the installation
// on this machine, else the default broker.
func (w Work[T]) Run(ctx context.Context, e *process.Env) (result T, _ error) {
	namesSettings := *w.Settings != settings.Flags{} || len(e.Settings) > 0
	if w.Broker.InFlags() && namesSettings {
		return result, usage.Errorf("name either the settings (--config, --redis-uri, --korvet.*) " +
			"or a broker (--bootstrap-server, --profile, TLS and SASL flags), not both")
	}
	if w.Broker.InFlags() {
		return w.askBroker(ctx)
	}
	if w.Broker.Named && !w.Settings.Given(e) {
		if err := w.checkUnambiguous(*e); err != nil {
			return result, err
		}
		return w.askOrFallBack(ctx, e)
	}

	c, err := w.load(e)
	if err != nil {
		return result, err
	}
	if w.lacksSettings(e, c) {
		result, err = w.askBroker(ctx)
		if !errors.As(err, new(connection.UnreachableError)) {
			return result, err
		}
	}

	if err := w.Settings.CheckRedis(e, c, nil); err != nil && w.Changes {
		return result, err
	} else if err != nil {
		e.Warn(err.Error())
	}
	return w.Direct(c)
}

// checkUnambiguous refuses a change if a settings file that was found leads to another running cluster than the broker
// of a variable or the current profile. The user may mean either.
func (w Work[T]) checkUnambiguous(quiet process.Env) error {
	quiet.Err = io.Discard // The command may never use these settings.
	if !w.Changes || w.Settings.UsesDefaults(&quiet) {
		return nil
	}
	c, err := w.Settings.LoadUnchecked(&quiet)
	if err != nil || backend.AwaitsChild(c.Redis) {
		return nil
	}

	if err := w.Settings.CheckRedis(&quiet, c, w.Broker); err != nil {
		return fmt.Errorf("%w; or name the broker with --bootstrap-server or --profile", err)
	}
	return nil
}

// askOrFallBack uses this machine's installation if the broker of a variable or the current profile cannot do the work,
// unless that installation is another cluster.
func (w Work[T]) askOrFallBack(ctx context.Context, e *process.Env) (T, error) {
	result, refusal := w.askBroker(ctx)
	if !errors.As(refusal, new(UnservedError)) || ctx.Err() != nil {
		return result, refusal
	}

	c, err := w.Settings.LoadUnchecked(e)
	if err != nil || w.lacksSettings(e, c) {
		return result, refusal
	}
	if err := w.Settings.CheckRedis(e, c, w.Broker); err != nil {
		return result, errors.Join(refusal, err)
	}

	e.Warn("using this machine's settings instead of the broker: " + refusal.Error())
	return w.Direct(c)
}

func (w Work[T]) load(e *process.Env) (*config.Config, error) {
	if w.Changes {
		return w.Settings.LoadUnchecked(e)
	}
	return w.Settings.LoadOrDemo(e)
}

func (w Work[T]) lacksSettings(e *process.Env, c *config.Config) bool {
	if !w.Settings.UsesDefaults(e) {
		return false
	}
	lacksTier := w.NeedsTier && c.Storage.Remote.Path == ""
	return lacksTier || backend.AwaitsChild(c.Redis)
}

func (w Work[T]) askBroker(ctx context.Context) (result T, _ error) {
	ctx, cancel := wait.WithOptionalTimeout(ctx, w.Timeout)
	defer cancel()

	client, err := w.Broker.Connect(ctx, "korvet", patientClient())
	if err != nil {
		return result, UnservedError{Err: err}
	}
	defer client.Close()

	result, err = w.Ask(ctx, client)
	if err == nil {
		return result, nil
	}

	err = fmt.Errorf("%s: %w", w.Broker.Bootstrap, err)
	if Refuses(err) {
		return result, UnservedError{Err: err}
	}
	return result, err
}

// UnservedError means that a broker has not begun a command's work.
type UnservedError struct{ Err error }

func (e UnservedError) Error() string { return e.Err.Error() }

func (e UnservedError) Unwrap() error { return e.Err }

// Refuses reports whether a broker does not know a request, or the user lacks its ACL.
func Refuses(err error) bool {
	return errors.Is(err, kafkaadmin.ErrNoReport) || kafkaadmin.IsDenied(err)
}

// patientClient lets a client wait for as long as a broker works on a request of package reportwire.
func patientClient() kgo.Opt { return kgo.RequestTimeoutOverhead(reportwire.Timeout + time.Second) }

// AskFor returns the Ask of a report.
func AskFor[T any](name string) func(context.Context, *kgo.Client) (T, error) {
	return func(ctx context.Context, client *kgo.Client) (result T, _ error) {
		err := kafkaadmin.ReadReport(ctx, client, name, &result)
		return result, err
	}
}
