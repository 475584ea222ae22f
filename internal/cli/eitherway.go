package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

const reportHelp = `

It asks the broker that -b, a variable or a profile names. With a broker's settings instead, such as --config, it uses
Redis and the store directly, and no broker has to be running.`

// eitherWay is the work of a command that can ask a broker, or use a broker's settings.
type eitherWay[T any] struct {
	settings  *redisFlags
	broker    *connectionFlags
	timeout   time.Duration // of ask, including the connection; 0 means none
	needsTier bool
	changes   bool // settings of another cluster than the named one are an error, not a warning

	// ask must change nothing before the broker has accepted a first request, because direct may follow a refusal.
	ask    func(context.Context, *kgo.Client) (T, error)
	direct func(*config.Config) (T, error)
}

// run chooses the way: the settings that the user gives, else the broker that the user has named, else the installation
// on this machine, else the default broker.
func (w eitherWay[T]) run(ctx context.Context, e *env) (result T, _ error) {
	namesSettings := *w.settings != redisFlags{} || len(e.settings) > 0
	if w.broker.inFlags() && namesSettings {
		return result, usageError{errors.New("name either the settings (--config, --redis-uri, --korvet.*) " +
			"or a broker (--bootstrap-server, --profile, TLS and SASL flags), not both")}
	}
	if w.broker.inFlags() {
		return w.askBroker(ctx)
	}
	if w.broker.named && !w.settings.given(e) {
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
		if !errors.As(err, new(unreachableError)) {
			return result, err
		}
	}

	if err := w.settings.checkRedis(e, c, nil); err != nil && w.changes {
		return result, err
	} else if err != nil {
		e.warn(err.Error())
	}
	return w.direct(c)
}

// checkUnambiguous refuses a change if a settings file that was found leads to another running cluster than the broker
// of a variable or the current profile. The user may mean either.
func (w eitherWay[T]) checkUnambiguous(quiet env) error {
	quiet.err = io.Discard // The command may never use these settings.
	if !w.changes || w.settings.usesDefaults(&quiet) {
		return nil
	}
	c, err := w.settings.loadUnchecked(&quiet)
	if err != nil || datadir.FindsNothing(c) {
		return nil
	}

	if err := w.settings.checkRedis(&quiet, c, w.broker); err != nil {
		return fmt.Errorf("%w; or name the broker with --bootstrap-server or --profile", err)
	}
	return nil
}

// askOrFallBack uses this machine's installation if the broker of a variable or the current profile cannot do the work,
// unless that installation is another cluster.
func (w eitherWay[T]) askOrFallBack(ctx context.Context, e *env) (T, error) {
	result, refusal := w.askBroker(ctx)
	if !errors.As(refusal, new(unservedError)) || ctx.Err() != nil {
		return result, refusal
	}

	c, err := w.settings.loadUnchecked(e)
	if err != nil || w.lacksSettings(e, c) {
		return result, refusal
	}
	if err := w.settings.checkRedis(e, c, w.broker); err != nil {
		return result, errors.Join(refusal, err)
	}

	e.warn("using this machine's settings instead of the broker: " + refusal.Error())
	return w.direct(c)
}

func (w eitherWay[T]) load(e *env) (*config.Config, error) {
	if w.changes {
		return w.settings.loadUnchecked(e)
	}
	return w.settings.loadOrDemo(e)
}

func (w eitherWay[T]) lacksSettings(e *env, c *config.Config) bool {
	if !w.settings.usesDefaults(e) {
		return false
	}
	lacksTier := w.needsTier && c.Storage.Remote.Path == ""
	return lacksTier || datadir.FindsNothing(c)
}

func (w eitherWay[T]) askBroker(ctx context.Context) (result T, _ error) {
	ctx, cancel := withOptionalTimeout(ctx, w.timeout)
	defer cancel()

	client, err := w.broker.connect(ctx, "korvet", patientClient())
	if err != nil {
		return result, unservedError{err}
	}
	defer client.Close()

	result, err = w.ask(ctx, client)
	if err == nil {
		return result, nil
	}

	err = fmt.Errorf("%s: %w", w.broker.bootstrap, err)
	if refuses(err) {
		return result, unservedError{err}
	}
	return result, err
}

// unservedError means that a broker has not begun a command's work.
type unservedError struct{ error }

func (e unservedError) Unwrap() error { return e.error }

// refuses reports whether a broker does not know a request, or the user lacks its ACL.
func refuses(err error) bool {
	return errors.Is(err, kafkaadmin.ErrNoReport) || kafkaadmin.IsDenied(err)
}

// patientClient lets a client wait for as long as a broker works on a request of package reportwire.
func patientClient() kgo.Opt { return kgo.RequestTimeoutOverhead(reportwire.Timeout + time.Second) }

// askFor returns the ask of a report.
func askFor[T any](name string) func(context.Context, *kgo.Client) (T, error) {
	return func(ctx context.Context, client *kgo.Client) (result T, _ error) {
		err := kafkaadmin.ReadReport(ctx, client, name, &result)
		return result, err
	}
}
