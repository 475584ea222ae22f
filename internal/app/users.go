package app

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/security/users"
)

// followUsers loads the users and, if logins need them, keeps them current in the background until ctx ends.
func (b *Broker) followUsers(ctx context.Context, store *users.Store) {
	needed := b.cfg.AuthenticatesHTTP()
	usesSASL := slices.ContainsFunc(b.kafka, func(l kafkaListener) bool { return l.SASL.Enabled })
	switch all, err := store.List(ctx); {
	case err != nil: // Run reports it and tries again
	case len(all) == 0 && usesSASL && b.provider == nil:
		b.log.Warn("SASL is enabled, but there are no users: add one with korvet users create")
	case len(all) > 0 && !needed:
		b.log.Warn("the cluster has users, but this process requires no login: korvet.broker.sasl.enabled is false")
	}
	if needed {
		b.running.Go(func() { store.Run(ctx) })
	}
}
