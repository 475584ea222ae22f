package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/mapping"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/oauth"
	"github.com/korvet-io/korvet/internal/security/sasl"
	"github.com/korvet-io/korvet/internal/security/sso"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/web"
)

// authentication checks the logins on all ports.
type authentication struct {
	*process
	provider *oauth.Verifier // nil: no OAuth provider is configured
	signOn   *sso.Provider   // nil: no single sign-on
	kerberos *kerberos       // nil: no listener offers GSSAPI
	subjects mapping.SubjectRules
	logins   *loginRecorder
	initial  users.Initial
	users    atomic.Pointer[users.Store] // nil until Redis was reached
}

func newAuthentication(p *process) (*authentication, error) {
	a := &authentication{process: p}
	log := a.log.With(componentKey, "server")
	a.logins = &loginRecorder{log: log, handshakeLog: limitRepeats(log), metrics: a.metrics.Logins, audit: a.audit}

	var err error
	a.subjects, err = mapping.ParseSubjectRules(a.cfg.Login.SubjectRules)
	if err != nil {
		return nil, fmt.Errorf("korvet.broker.ssl.principal-mapping-rules %w", err)
	}
	a.kerberos, err = newKerberos(p)
	if err != nil {
		return nil, err
	}
	a.initial, err = readInitialUsers(&a.cfg.Login)
	if err != nil {
		return nil, err
	}

	a.signOn, err = newSignOn(&a.cfg.Login.SignOn, log, a.audit)
	if err != nil {
		return nil, err
	}

	o := &a.cfg.Login.OAuth
	if o.KeysURL == "" {
		return a, nil
	}
	trust, err := tlsconfig.Files{Trust: o.TrustCertFile}.Client()
	if err != nil {
		return nil, fmt.Errorf("korvet.broker.sasl.oauthbearer.trust-cert-file: %w", err)
	}
	a.provider = oauth.NewVerifier(oauth.Options{
		KeysURL: o.KeysURL, TLS: trust, Refresh: o.KeysRefresh, Issuer: o.Issuer, Audiences: o.Audiences(),
		SubjectClaim: o.SubjectClaim, GroupsClaim: o.GroupsClaim,
		KeysTokenFile: o.KeysTokenFile, AllowMissingAudience: o.AllowMissingAudience, Now: time.Now, Log: log,
	})
	return a, nil
}

// watchKeys keeps the OAuth provider's keys and those of the keytab current in the background, until ctx ends.
func (a *authentication) watchKeys(ctx context.Context) {
	if a.provider != nil {
		a.running.Go(func() { a.provider.Run(ctx) })
	}
	if a.kerberos != nil {
		a.running.Go(func() { a.kerberos.followKeytab(ctx) })
	}
}

// followUsers loads the users and, if logins need them, keeps them current in the background until ctx ends.
func (a *authentication) followUsers(ctx context.Context, usesSASL bool) {
	store := a.users.Load()
	needed := a.cfg.AuthenticatesHTTP()
	switch all, err := store.List(ctx); {
	case err != nil: // Run reports it and tries again
	case len(all) == 0 && a.kerberos != nil && a.provider == nil:
		a.log.Info("the HTTP port takes no Kerberos tickets: add a user for the console with korvet users create")
	case len(all) == 0 && usesSASL && a.provider == nil && a.signOn == nil:
		a.log.Warn("SASL is enabled, but there are no users: add one with korvet users create")
	case len(all) > 0 && !needed:
		a.log.Warn("the cluster has users, but this process requires no login: korvet.broker.sasl.enabled is false")
	}
	if needed {
		a.running.Go(func() { store.Run(ctx) })
	}
}

func (a *authentication) mechanisms(c config.SASL) (all []security.Mechanism) {
	store := a.users.Load()
	available := map[string]security.Mechanism{}
	for _, m := range []security.Mechanism{
		sasl.SCRAM(users.SHA256, store), sasl.SCRAM(users.SHA512, store), sasl.Plain(store.CheckPassword),
		sasl.OAuthBearer(a.provider.Verify),
	} {
		available[m.Name] = m
	}
	if a.kerberos != nil {
		available[security.GSSAPIMechanism] = a.kerberos.mechanism
	}
	for _, name := range c.Names() {
		all = append(all, available[name])
	}
	return all
}

// httpAuth returns nil if the HTTP port needs no login.
func (a *authentication) httpAuth(addr *net.TCPAddr) *web.Auth {
	c := &a.cfg
	if !c.AuthenticatesHTTP() {
		return nil
	}
	if !c.HTTP.TLS.Enabled && !addr.IP.IsLoopback() {
		a.log.Warn("the HTTP port accepts passwords and tokens without encryption: set korvet.http.tls, " +
			"or put a TLS proxy in front of it")
	}
	return &web.Auth{
		Users:    a.users.Load,
		Provider: a.provider, SignOn: a.signOn, SharedToken: c.Storage.Remote.Catalog.Token,
		RequireCertificate: c.HTTP.TLS.ClientAuthRequired, SubjectRules: a.subjects,
		AnonymousMetrics: c.Login.AnonymousMetrics, TokenLifetime: c.Login.TokenLifetime,
		FailureDelay: c.Login.FailureDelay, SessionLifetime: c.Console.SessionLifetime,
		OnLogin: a.logins.record,
	}
}

// loginRecorder counts and logs logins.
type loginRecorder struct {
	log          *slog.Logger
	handshakeLog *slog.Logger
	metrics      *metrics.Logins
	audit        *audit.Log // It also limits the rate of the lines in log, since any client can cause failed logins.
}

func (r *loginRecorder) record(a security.Attempt) {
	listener := listenerLabel(a.Listener)
	if failure, ok := errors.AsType[*security.HandshakeError](a.Err); ok {
		r.metrics.FailedHandshake(listener)
		r.handshakeLog.Warn("a TLS handshake has failed", "listener", listener, "remote", a.Remote, "error", fmt.Sprintf("%.300s", failure))
		return
	}

	attrs := []any{"listener", listener, "mechanism", a.Mechanism, "remote", a.Remote}
	if a.Err == nil {
		r.metrics.Login(listener, a.Mechanism, "ok")
		r.log.Debug("authenticated", append(attrs, "user", a.Principal.Name())...)
		return
	}

	result := "unavailable"
	if rejected, ok := errors.AsType[*security.LoginError](a.Err); ok {
		result = "failed"
		attrs = append(attrs, "user", fmt.Sprintf("%.255s", rejected.User))
	}
	r.metrics.Login(listener, a.Mechanism, result)

	entry := failedLogin(a, listener)
	suppressed, written := r.audit.TryRecord(entry)
	if !written {
		return
	}
	if suppressed > 0 {
		attrs = append(attrs, "suppressed", suppressed)
	}
	r.log.Warn("authentication failed", append(attrs, "reason", entry.Reason)...)
}

func failedLogin(a security.Attempt, listener string) audit.Entry {
	e := audit.Entry{
		Kind: audit.Login, Route: listener, Action: "login", Outcome: audit.Failed, Reason: fmt.Sprintf("%.300s", a.Err.Error()),
	}
	if remote, err := netip.ParseAddrPort(a.Remote); err == nil {
		e.Address = remote.Addr().Unmap().WithZone("").String()
	}

	if rejected, ok := errors.AsType[*security.LoginError](a.Err); ok {
		e.Outcome = audit.Denied
		e.User = fmt.Sprintf("%.255s", rejected.User)
		if rejected.MayBeSecret {
			e.User = redact.Mask
		}
	}
	return e.With("mechanism", a.Mechanism)
}

// Write receives the log of net/http, which is its only report of a failed TLS handshake.
func (r *loginRecorder) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if failure, ok := strings.CutPrefix(text, "http: TLS handshake error from "); !ok {
		r.log.Error(text)
	} else if remote, reason, _ := strings.Cut(failure, ": "); reason != io.EOF.Error() {
		r.record(security.Attempt{
			Listener: web.ListenerName, Mechanism: security.TLSMechanism, Remote: remote,
			Err: security.HandshakeFailure(reason),
		})
	}
	return len(line), nil
}

func (r *loginRecorder) httpErrorLog() *log.Logger { return log.New(r, "", 0) }
