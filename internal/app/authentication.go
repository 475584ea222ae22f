package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/oauth"
	"github.com/korvet-io/korvet/internal/security/sasl"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/web"
)

// prepareAuthentication sets up the parts of authentication that do not need Redis.
func (b *Broker) prepareAuthentication() error {
	log := b.log.With(componentKey, "server")
	b.logins = &loginRecorder{log: log, metrics: b.metrics, limit: rate.NewLimiter(loginLogRate, loginLogBurst)}
	o := &b.cfg.Login.OAuth
	if o.KeysURL == "" {
		return nil
	}
	trust, err := tlsconfig.Files{Trust: o.TrustCertFile}.Client()
	if err != nil {
		return fmt.Errorf("korvet.broker.sasl.oauthbearer.trust-cert-file: %w", err)
	}
	b.provider = oauth.NewVerifier(oauth.Options{
		KeysURL: o.KeysURL, TLS: trust, Refresh: o.KeysRefresh, Issuer: o.Issuer, Audiences: o.Audiences(),
		SubjectClaim:  o.SubjectClaim,
		KeysTokenFile: o.KeysTokenFile, AllowMissingAudience: o.AllowMissingAudience, Now: time.Now, Log: log,
	})
	return nil
}

// watchKeys keeps certificates and the OAuth provider's keys current until ctx ends.
func (b *Broker) watchKeys(ctx context.Context) {
	for name, s := range b.certificates {
		b.running.Go(func() { b.reloadCertificate(ctx, listenerLabel(name), s) })
	}
	if b.provider != nil {
		b.running.Go(func() { b.provider.Run(ctx) })
	}
}

func (b *Broker) mechanisms(c config.SASL, store *users.Store) (all []security.Mechanism) {
	available := map[string]security.Mechanism{}
	for _, m := range []security.Mechanism{
		sasl.SCRAM(users.SHA256, store), sasl.SCRAM(users.SHA512, store), sasl.Plain(store.CheckPassword),
		sasl.OAuthBearer(b.provider.Verify),
	} {
		available[m.Name] = m
	}
	for _, name := range c.Names() {
		all = append(all, available[name])
	}
	return all
}

// httpAuth returns nil if the HTTP port needs no login.
func (b *Broker) httpAuth() *web.Auth {
	c := &b.cfg
	if !c.AuthenticatesHTTP() {
		return nil
	}
	if !c.HTTP.TLS.Enabled && !b.httpListener.Addr().(*net.TCPAddr).IP.IsLoopback() {
		b.log.Warn("the HTTP port accepts passwords and tokens without encryption: set korvet.http.tls, " +
			"or put a TLS proxy in front of it")
	}
	return &web.Auth{
		Users:    b.users.Load,
		Provider: b.provider, SharedToken: c.Storage.Remote.Catalog.Token,
		RequireCertificate: c.HTTP.TLS.ClientAuthRequired,
		AnonymousMetrics:   c.Login.AnonymousMetrics, TokenLifetime: c.Login.TokenLifetime,
		FailureDelay: c.Login.FailureDelay, SessionLifetime: c.Console.SessionLifetime,
		OnLogin: b.logins.record,
	}
}

// Any client can cause failed logins, so their log lines are rate-limited.
const (
	loginLogRate  = 10 // per second
	loginLogBurst = 100
)

// loginRecorder counts and logs logins.
type loginRecorder struct {
	log        *slog.Logger
	metrics    *metrics.Metrics
	limit      *rate.Limiter
	suppressed atomic.Int64
}

func (r *loginRecorder) record(a security.Attempt) {
	listener := listenerLabel(a.Listener)
	attrs := []any{"listener", listener, "mechanism", a.Mechanism, "remote", a.Remote}
	if a.Err == nil {
		r.metrics.Login(listener, a.Mechanism, "ok")
		r.log.Debug("authenticated", append(attrs, "user", a.Principal.Name())...)
		return
	}
	result := "unavailable"
	if rejected, ok := errors.AsType[*security.LoginError](a.Err); ok {
		result, attrs = "failed", append(attrs, "user", fmt.Sprintf("%.255s", rejected.User))
	}
	r.metrics.Login(listener, a.Mechanism, result)
	if !r.limit.Allow() {
		r.suppressed.Add(1)
		return
	}
	if n := r.suppressed.Swap(0); n > 0 {
		attrs = append(attrs, "suppressed", n)
	}
	r.log.Warn("authentication failed", append(attrs, "reason", fmt.Sprintf("%.300s", a.Err.Error()))...)
}

// Write receives the log of net/http, which is its only report of a failed TLS handshake.
func (r *loginRecorder) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if failure, ok := strings.CutPrefix(text, "http: TLS handshake error from "); !ok {
		r.log.Error(text)
	} else if remote, reason, _ := strings.Cut(failure, ": "); reason != io.EOF.Error() {
		r.record(security.Attempt{
			Listener: web.ListenerName, Mechanism: security.TLSMechanism, Remote: remote,
			Err: &security.LoginError{Reason: reason},
		})
	}
	return len(line), nil
}

func (r *loginRecorder) httpErrorLog() *log.Logger { return log.New(r, "", 0) }
