package app

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/sso"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
)

// newSignOn returns nil if the settings name no provider.
func newSignOn(c *config.SignOn, log *slog.Logger, auditLog *audit.Log) (*sso.Provider, error) {
	if c.Issuer == "" {
		return nil, nil
	}

	trust, err := tlsconfig.Files{Trust: c.TrustCertFile}.Client()
	if err != nil {
		return nil, fmt.Errorf("korvet.console.oidc.trust-cert-file: %w", err)
	}
	return sso.New(sso.Options{
		Issuer: c.Issuer, ClientID: c.ClientID, ClientSecret: c.ClientSecret, Scopes: units.SplitList(c.Scopes),
		UserClaim: c.UserClaim, GroupsClaim: c.GroupsClaim, TLS: trust, CheckInterval: c.CheckInterval,
		Now: time.Now, Log: log, Audit: auditLog,
	}), nil
}

// checkAccounts asks the provider about the users that have signed in, in the background until ctx ends.
func (a *authentication) checkAccounts(ctx context.Context, p *parts) {
	if a.signOn != nil && a.cfg.Broker.Enabled {
		a.running.Go(func() { a.signOn.Run(ctx, p.users, p.materializedViewOwners) })
	}
}

// mayLackSavedUsers reports whether the recovery file may have later users than Redis. It has none without its key.
func (p *parts) mayLackSavedUsers(ctx context.Context) bool {
	return p.cfg.Storage.Remote.RecoveryFile.Key != "" && p.mayBeRewound() && !p.redisIsProven(ctx)
}
