package settings

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
)

const redisAdvice = "name the cluster's settings with --config or --redis-uri, or its --korvet.redis.data-dir"

// namesRedis reports whether a flag or one of the user's variables selects the installation.
func (f *Flags) namesRedis(e *process.Env) bool {
	inSettings := slices.ContainsFunc(slices.Concat(e.Settings, e.OwnVars()), namesInstallation.MatchString)
	return f.File != "" || f.uri != "" || inSettings
}

// CheckRedis fails if the user has named a cluster but no Redis, and the settings that were found lead to another
// cluster. named is nil for a command without connection flags.
func (f *Flags) CheckRedis(e *process.Env, c *config.Config, named *connection.Flags) error {
	if f.namesRedis(e) {
		return nil
	}
	if named == nil {
		named = connection.Ambient(e)
	}
	if !named.Named && named.OnlyHTTP == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), connection.IdentifyTimeout)
	defer cancel()
	if c.Redis.Child && c.Redis.URI == "" && !c.Redis.Peers.Enabled() {
		return checkStoppedDirectory(ctx, named)
	}

	brokers, found, err := direct.Brokers(ctx, c) // the command itself reports a Redis that cannot be read
	if err != nil && f.UsesDefaults(e) {
		e.Warn("this command needs a broker's settings, and a profile or an address is not enough: " +
			"run it on a broker's machine, or give --config")
	}
	if found.Cluster == "" {
		return nil
	}

	redis := "the Redis at " + c.Redis.Name()
	address, wanted, err := named.NamedCluster(ctx)
	if err == nil && wanted.Cluster == "" { // another product's registry
		return nil
	}
	if relation := found.Compare(wanted); err == nil && relation != endpoint.SameOrCopy {
		return connection.OtherClusterError(relation, redis, address, redisAdvice)
	}

	// These commands must work while the brokers are down, and without a login. If a default Redis has brokers and the
	// named ones are down, however, those are probably not its own.
	doubt := fmt.Sprintf("cannot check that %s belongs to the cluster of %s", redis, address)
	if !c.Redis.Configured && len(brokers.Live) > 0 && errors.As(err, new(connection.UnreachableError)) {
		return fmt.Errorf("%s, so %s: %w", doubt, redisAdvice, err)
	}
	e.Warn(doubt)
	return nil
}

// checkStoppedDirectory is CheckRedis for a data directory whose child Redis is not running. A broker that is in touch
// with its Redis cannot be that directory's.
func checkStoppedDirectory(ctx context.Context, named *connection.Flags) error {
	address, wanted, _ := named.NamedCluster(ctx) // the directory's own broker is down
	if wanted.Generation == "" {
		return nil
	}
	return connection.OtherClusterError(endpoint.Unrelated, "the data directory, whose Redis is not running,", address,
		"name the one that you mean with --korvet.redis.data-dir or --config")
}
