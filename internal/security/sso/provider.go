// Package sso signs users in through an OpenID Connect provider, with the code flow and PKCE. It then keeps asking the
// provider about them, so that a user who is removed there, or from a group, loses that access within one interval.
package sso

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/korvet-io/korvet/internal/security/audit"
)

const (
	requestTimeout = 5 * time.Second
	// discoveryAge is how long the provider's description is used. It is short, so that a sign-in finds out that the
	// provider is down before it sends the browser there.
	discoveryAge = 10 * time.Second
	// maxSignIns bounds the requests to the provider that anonymous visitors can cause at a time.
	maxSignIns = 16
)

// Options describe the provider.
type Options struct {
	Issuer                 string
	ClientID, ClientSecret string
	Scopes                 []string // besides openid; if there are none, the usual ones that the provider supports
	UserClaim, GroupsClaim string
	TLS                    *tls.Config
	CheckInterval          time.Duration
	Now                    func() time.Time
	Log                    *slog.Logger
	Audit                  *audit.Log // may be nil
}

// Provider is korvet's client at the provider. It is safe for concurrent use.
type Provider struct {
	opt        Options
	client     *http.Client
	signIns    chan struct{} // a semaphore
	discovered atomic.Pointer[discovery]
}

// New does not contact the provider, so a broker starts while that is down.
func New(o Options) *Provider {
	client := &http.Client{
		Timeout: requestTimeout,
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: o.TLS, MaxIdleConnsPerHost: batchSize, IdleConnTimeout: requestTimeout,
		},
		// A redirect could lead from https to http.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Provider{opt: o, client: client, signIns: make(chan struct{}, maxSignIns)}
}

// discovery is the provider as it has described itself at one time.
type discovery struct {
	*oidc.Provider
	config oauth2.Config // without a redirect URL
	at     time.Time
}

// discover needs a context from oidc.ClientContext, as all requests to the provider do.
func (p *Provider) discover(ctx context.Context) (*discovery, error) {
	if d := p.discovered.Load(); d != nil && p.opt.Now().Sub(d.at) < discoveryAge {
		return d, nil
	}

	provider, err := oidc.NewProvider(ctx, p.opt.Issuer)
	if err != nil {
		return nil, fmt.Errorf("read the provider's configuration: %w", err)
	}
	var supported struct {
		Scopes      []string `json:"scopes_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err := provider.Claims(&supported); err != nil {
		return nil, fmt.Errorf("read the provider's configuration: %w", err)
	}

	// The library would otherwise try both styles, and so send a code or a refresh token twice.
	endpoint := provider.Endpoint()
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if len(supported.AuthMethods) > 0 && !slices.Contains(supported.AuthMethods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}

	d := &discovery{Provider: provider, at: p.opt.Now(), config: oauth2.Config{
		ClientID: p.opt.ClientID, ClientSecret: p.opt.ClientSecret, Endpoint: endpoint, Scopes: p.scopes(supported.Scopes),
	}}
	p.discovered.Store(d)
	return d, nil
}

// scopes leaves out the usual ones that the provider does not list. Google, for one, refuses offline_access.
func (p *Provider) scopes(supported []string) []string {
	scopes := slices.Clone(p.opt.Scopes)
	if len(scopes) == 0 {
		isUnsupported := func(scope string) bool { return len(supported) > 0 && !slices.Contains(supported, scope) }
		scopes = slices.DeleteFunc([]string{"profile", "email", "groups", oidc.ScopeOfflineAccess}, isUnsupported)
	}
	if slices.Contains(scopes, oidc.ScopeOpenID) {
		return scopes
	}
	return slices.Insert(scopes, 0, oidc.ScopeOpenID)
}
