package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

const reportHelp = `

With -b, --profile or a TLS or SASL flag, the command asks a broker, and needs no settings.`

// report is something that a command can read with a broker's settings, or ask a broker for.
type report[T any] struct {
	name      string // in package reportwire
	needsTier bool
	timeout   time.Duration // 0 means none
	settings  *redisFlags
	broker    *connectionFlags
	direct    func(*config.Config) (T, error)
}

// read asks the broker that the command line names, and otherwise reads with the settings. If there are none and this
// machine has no installation either, it asks the broker that other commands would use.
func (r report[T]) read(ctx context.Context, e *env) (result T, _ error) {
	namesSettings := *r.settings != redisFlags{} || len(e.settings) > 0
	if r.namesBroker() && namesSettings {
		return result, usageError{errors.New("name either the settings (--config, --redis-uri, --korvet.*) " +
			"or a broker (--bootstrap-server, --profile, TLS and SASL flags), not both")}
	}
	if r.namesBroker() {
		return r.ask(ctx)
	}

	c, err := r.settings.loadOrDemo(e)
	if err != nil {
		return result, err
	}
	if r.lacksSettings(e, c) {
		result, err = r.ask(ctx)
		noBroker := !r.broker.named && errors.As(err, new(unreachableError))
		if !noBroker {
			return result, err
		}
	}

	r.settings.warnOfOtherCluster(e, c)
	return r.direct(c)
}

func (r report[T]) namesBroker() bool { return r.broker.onCommandLine || r.broker.hasSecurity() }

func (r report[T]) lacksSettings(e *env, c *config.Config) bool {
	if !r.settings.usesDefaults(e) {
		return false
	}
	lacksTier := r.needsTier && c.Storage.Remote.Path == ""
	return lacksTier || datadir.FindsNothing(c)
}

func (r report[T]) ask(ctx context.Context) (result T, _ error) {
	ctx, cancel := withOptionalTimeout(ctx, r.timeout)
	defer cancel()

	client, err := r.broker.connect(ctx, "korvet", kgo.RequestTimeoutOverhead(reportwire.Timeout+time.Second))
	if err != nil {
		return result, err
	}
	defer client.Close()

	if err := kafkaadmin.ReadReport(ctx, client, r.name, &result); err != nil {
		return result, fmt.Errorf("%s: %w", r.broker.bootstrap, err)
	}
	return result, nil
}
