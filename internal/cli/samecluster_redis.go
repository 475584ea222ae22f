package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
)

const redisAdvice = "name the cluster's settings with --config or --redis-uri, or its --korvet.redis.data-dir"

// ambientConnection returns the cluster that the environment or the current profile names, for a command without
// connection flags.
func (e *env) ambientConnection() *connectionFlags {
	f := &connectionFlags{bootstrap: defaultBootstrap}
	f.invalid = f.resolve(e, func(string) bool { return false })
	f.noteOnlyHTTP(e, "")
	return f
}

// namesRedis reports whether a flag or one of the user's variables selects the installation.
func (f *redisFlags) namesRedis(e *env) bool {
	own := e.vars[:len(e.vars)-e.serviceVars]
	inSettings := slices.ContainsFunc(slices.Concat(e.settings, own), namesInstallation.MatchString)
	return f.file != "" || f.uri != "" || inSettings
}

// checkRedis fails if the user has named a cluster but no Redis, and the settings that were found lead to another
// cluster. named is nil for a command without connection flags.
func (f *redisFlags) checkRedis(e *env, c *config.Config, named *connectionFlags) error {
	if f.namesRedis(e) {
		return nil
	}
	if named == nil {
		named = e.ambientConnection()
	}
	if !named.named && named.onlyHTTP == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), identifyTimeout)
	defer cancel()
	if c.Redis.Child && c.Redis.URI == "" && !c.Redis.Peers.Enabled() {
		return checkStoppedDirectory(ctx, named)
	}

	brokers, found, err := direct.Brokers(ctx, c) // the command itself reports a Redis that cannot be read
	if err != nil && f.usesDefaults(e) {
		e.warn("this command needs a broker's settings, and a profile or an address is not enough: " +
			"run it on a broker's machine, or give --config")
	}
	if found.Cluster == "" {
		return nil
	}

	redis := "the Redis at " + c.Redis.Name()
	address, wanted, err := named.namedCluster(ctx)
	if err == nil && wanted.Cluster == "" { // another product's registry
		return nil
	}
	if relation := found.Compare(wanted); err == nil && relation != endpoint.SameOrCopy {
		return otherClusterError(relation, redis, address, redisAdvice)
	}

	// These commands must work while the brokers are down, and without a login. If a default Redis has brokers and the
	// named ones are down, however, those are probably not its own.
	doubt := fmt.Sprintf("cannot check that %s belongs to the cluster of %s", redis, address)
	if !c.Redis.Configured && len(brokers.Live) > 0 && errors.As(err, new(unreachableError)) {
		return fmt.Errorf("%s, so %s: %w", doubt, redisAdvice, err)
	}
	e.warn(doubt)
	return nil
}

// checkStoppedDirectory is checkRedis for a data directory whose child Redis is not running. A broker that is in touch
// with its Redis cannot be that directory's.
func checkStoppedDirectory(ctx context.Context, named *connectionFlags) error {
	address, wanted, _ := named.namedCluster(ctx) // the directory's own broker is down
	if wanted.Generation == "" {
		return nil
	}
	return otherClusterError(endpoint.Unrelated, "the data directory, whose Redis is not running,", address,
		"name the one that you mean with --korvet.redis.data-dir or --config")
}

// namedCluster returns the address that the user has named, and the identity behind it.
func (f *connectionFlags) namedCluster(ctx context.Context) (address string, _ endpoint.Identity, _ error) {
	if f.onlyHTTP != nil {
		identity, err := f.httpIdentity(ctx, f.onlyHTTP)
		return f.onlyHTTP.Host, identity, err
	}

	broker, err := f.askBroker(ctx)
	if f.profile != nil {
		return "profile " + f.profile.Name, broker.Identity, err
	}
	return f.bootstrap, broker.Identity, err
}
