package config

import (
	"net/netip"
	"net/url"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
)

// SignOn is the OpenID Connect provider through which users sign in to the console.
type SignOn struct {
	Issuer                 string // empty: there is none
	ClientID, ClientSecret string
	Scopes                 string // comma-separated
	UserClaim, GroupsClaim string
	TrustCertFile          string
	CheckInterval          time.Duration
}

const signOnGroup = "korvet.console.oidc."

func signOnSettings() []setting {
	return []setting{
		{name: signOnGroup + "issuer", field: func(c *Config) any { return &c.Login.SignOn.Issuer },
			check: issuerURL, canonical: units.Trim,
			doc: "URL of the OpenID Connect provider for [single sign-on](single-sign-on.md), exactly as its tokens have it."},
		{name: signOnGroup + "client-id", field: func(c *Config) any { return &c.Login.SignOn.ClientID }, canonical: units.Trim,
			doc: "korvet's client id at that provider."},
		{name: signOnGroup + "client-secret", field: func(c *Config) any { return &c.Login.SignOn.ClientSecret }, secret: true,
			doc: "That client's secret."},
		{name: signOnGroup + "scopes", field: func(c *Config) any { return &c.Login.SignOn.Scopes },
			doc: "List of scopes to request besides `openid`. By default, those of `profile`, `email`, `groups` and " +
				"`offline_access` that the provider supports."},
		{name: signOnGroup + "user-claim", def: "email", field: func(c *Config) any { return &c.Login.SignOn.UserClaim },
			doc: "Claim that holds the user's name. Users must not be able to choose its value."},
		{name: signOnGroup + "groups-claim", def: "groups", field: func(c *Config) any { return &c.Login.SignOn.GroupsClaim },
			doc: "Claim that lists the user's [groups](single-sign-on.md#groups)."},
		{name: signOnGroup + "trust-cert-file", field: func(c *Config) any { return &c.Login.SignOn.TrustCertFile },
			doc: "PEM authorities for the provider, instead of the system's."},
		{name: signOnGroup + "check-interval", def: "5m", field: func(c *Config) any { return &c.Login.SignOn.CheckInterval },
			check: between(1000, time.Hour.Milliseconds()),
			doc:   "How often korvet asks the provider whether a user [still exists](single-sign-on.md#removed-users), and for its groups."},
	}
}

func issuerURL(v any) string {
	text := v.(string)
	if text == "" {
		return ""
	}
	if endpoint(text) != "" {
		return "must be an https URL without credentials"
	}

	u, _ := url.Parse(text)
	address, _ := netip.ParseAddr(u.Hostname())
	isLoopback := u.Hostname() == "localhost" || address.IsLoopback()
	if u.Scheme != "https" && !isLoopback {
		return "must be an https URL, since whoever can answer it can sign in as any user"
	}
	return ""
}

func (c *Config) validateSignOn(add problemFunc) {
	s := &c.Login.SignOn
	const issuer = signOnGroup + "issuer"
	if s.Issuer == "" {
		add(s.ClientID != "", signOnGroup+"client-id", s.ClientID, "needs "+issuer)
		return
	}

	const required = "must be set with " + issuer
	add(s.ClientID == "", signOnGroup+"client-id", "", required)
	add(s.ClientSecret == "", signOnGroup+"client-secret", "", required)
	add(s.UserClaim == "", signOnGroup+"user-claim", "", required)
	add(!c.AuthenticatesHTTP(), issuer, s.Issuer, "needs logins: set "+brokerGroup+"sasl.enabled=true")
	add(!c.ACL.Enabled, issuer, s.Issuer,
		"needs korvet.broker.acl.enabled=true, without which all of the provider's users may do everything")
}
