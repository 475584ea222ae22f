package app

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const catalogGuardInterval = 2 * time.Second

var errUnsecuredWorker = errors.New("the cluster has users or ACLs, but this worker has no security settings: " +
	"give it those of the brokers, or set korvet.storage.remote.catalog.enabled=false")

// catalogGuard closes the catalog of a standalone worker without security settings while the cluster has users or ACLs.
// Those settings are easily forgotten there, because they are named after the broker and no client fails without them.
type catalogGuard struct {
	namespace string
	log       *slog.Logger
	secured   atomic.Pointer[bool] // nil until Redis has responded
}

func needsCatalogGuard(c *config.Config) bool {
	return !c.Broker.Enabled && !c.AuthenticatesHTTP() && !c.ACL.Enabled && c.Storage.Remote.Catalog.Token == ""
}

// access implements restcatalog.Settings.Access.
func (g *catalogGuard) access(context.Context) (acl.Access, error) {
	switch secured := g.secured.Load(); {
	case secured == nil:
		return acl.Access{}, errors.New("the worker is starting: Redis has not been reached yet")
	case *secured:
		return acl.Access{}, errUnsecuredWorker
	}
	return acl.Access{}, nil
}

func (g *catalogGuard) run(ctx context.Context, redis rueidis.Client) {
	for tick := time.Tick(catalogGuardInterval); ; {
		select {
		case <-tick:
			g.check(ctx, redis)
		case <-ctx.Done():
			return
		}
	}
}

// check keeps the previous result if Redis fails.
func (g *catalogGuard) check(ctx context.Context, redis rueidis.Client) {
	ctx, cancel := context.WithTimeout(ctx, backend.UsersTimeout)
	defer cancel()
	userFields, usersErr := redis.Do(ctx, redis.B().Hlen().Key(metadata.UsersKey(g.namespace)).Build()).AsInt64()
	aclFields, aclsErr := redis.Do(ctx, redis.B().Hlen().Key(acl.Key(g.namespace)).Build()).AsInt64()
	secured := userFields > 2 || aclFields > 1 // both hashes hold a revision field, and the users' also a secret
	if !secured && (usersErr != nil || aclsErr != nil) {
		return
	}
	before := g.secured.Swap(&secured)
	if secured && (before == nil || !*before) {
		g.log.Warn("the catalog serves no tables", "error", errUnsecuredWorker)
	}
}
