package config

import (
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/mapping"
	"github.com/korvet-io/korvet/internal/config/units"
)

// TLS is the encryption of a listener.
type TLS struct {
	Enabled                        bool
	CertFile, KeyFile, KeyPassword string
	TrustCertFile                  string
	ClientAuthRequired             bool
}

// SASL is how clients log in to a Kafka listener.
type SASL struct {
	Enabled    bool
	Mechanisms string // comma-separated
}

// Names returns the enabled mechanisms, in upper case.
func (s SASL) Names() []string {
	if !s.Enabled {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(units.SplitList(strings.ToUpper(s.Mechanisms)))))
}

// Login holds the authentication settings that do not belong to one Kafka listener.
type Login struct {
	MaxSession        time.Duration // 0: no limit
	FailureDelay      time.Duration
	TokenLifetime     time.Duration // of the HTTP port's access tokens
	AnonymousMetrics  bool
	OAuth             OAuth
	SignOn            SignOn
	Kerberos          Kerberos
	SubjectRules      string // for client certificates
	InitialUsersFile  string
	AdminPasswordFile string
}

// OAuth is the provider whose tokens are accepted.
type OAuth struct {
	KeysURL       string // empty: there is none
	KeysRefresh   time.Duration
	KeysTokenFile string
	TrustCertFile string
	Issuer        string
	Audience      string // comma-separated
	SubjectClaim  string
	GroupsClaim   string

	AllowMissingAudience bool
}

// Audiences returns the accepted audiences.
func (o *OAuth) Audiences() []string { return units.SplitList(o.Audience) }

const (
	brokerGroup = "korvet.broker."
	httpGroup   = "korvet.http."
	oauthGroup  = brokerGroup + "sasl.oauthbearer."

	// InitialUsersSetting names the file of the users with which a cluster begins.
	InitialUsersSetting = brokerGroup + "sasl.initial-users-file"
	// AdminPasswordSetting names the file with the first password of AdminUser.
	AdminPasswordSetting = brokerGroup + "sasl.initial-admin-password-file"
	// AdminUser is the first user of a secured installation.
	AdminUser = "admin"
)

func securitySettings() []setting {
	return slices.Concat(tlsSettings(brokerGroup, "Kafka", func(c *Config) *TLS {
		return &c.Broker.TLS
	}), subjectSettings(), saslSettings(), kerberosSettings(), signOnSettings(), httpSecuritySettings())
}

func tlsSettings(group, listener string, of func(*Config) *TLS) []setting {
	return []setting{
		{name: group + "tls", def: "false", field: func(c *Config) any { return &of(c).Enabled },
			doc: "Encrypts the " + listener + " listener with [TLS](authentication.md#tls)."},
		{name: group + "cert-file", field: func(c *Config) any { return &of(c).CertFile },
			doc: "PEM certificate chain. It is reloaded when it changes, like the key and the trusted authorities."},
		{name: group + "key-file", field: func(c *Config) any { return &of(c).KeyFile },
			doc: "PEM private key."},
		{name: group + "key-password", field: func(c *Config) any { return &of(c).KeyPassword }, secret: true,
			doc: "Password of an encrypted key."},
		{name: group + "trust-cert-file", field: func(c *Config) any { return &of(c).TrustCertFile },
			doc: "PEM authorities that client certificates are verified against."},
		{name: group + "client-auth-required", def: "false",
			field: func(c *Config) any { return &of(c).ClientAuthRequired },
			doc:   "Rejects clients without a certificate."},
	}
}

func subjectSettings() []setting {
	return []setting{
		{name: brokerGroup + "ssl.principal-mapping-rules", def: mapping.Default, public: true,
			field: func(c *Config) any { return &c.Login.SubjectRules },
			check: parsedBy(mapping.ParseSubjectRules), canonical: units.Trim,
			doc: "Kafka's [rules](authentication.md#mapping-rules) that turn a client certificate's subject into a " +
				"user's name, on all listeners and the HTTP port."},
	}
}

func saslSettings() []setting {
	return []setting{
		{name: brokerGroup + "sasl.enabled", def: "false", field: func(c *Config) any { return &c.Broker.SASL.Enabled },
			doc: "Clients must log in with [SASL](authentication.md#sasl). The HTTP port then requires a login too."},
		{name: brokerGroup + "sasl.mechanisms", def: "SCRAM-SHA-256",
			field: func(c *Config) any { return &c.Broker.SASL.Mechanisms }, check: saslMechanisms,
			doc: "List of SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI and PLAIN. PLAIN requires TLS."},
		{name: InitialUsersSetting, field: func(c *Config) any { return &c.Login.InitialUsersFile },
			doc: "File with the [first users](authentication.md#users), as `korvet init` writes it. They are " +
				"created if the cluster has never had a user."},
		{name: AdminPasswordSetting, field: func(c *Config) any { return &c.Login.AdminPasswordFile },
			doc: "File with a password. A cluster that has never had a user gets the user `admin` with it."},
		{name: oauthGroup + "jwks-endpoint-url", field: func(c *Config) any { return &c.Login.OAuth.KeysURL },
			check: keysURL, canonical: units.Trim,
			doc: "URL of the OAuth provider's keys: https, http or `file:///path`."},
		{name: oauthGroup + "jwks-endpoint-refresh-ms", def: "5m",
			field: func(c *Config) any { return &c.Login.OAuth.KeysRefresh }, check: atLeast(1000),
			doc: "Interval between downloads of the keys. A token that no key verifies causes an earlier one."},
		{name: oauthGroup + "jwks-endpoint-token-file",
			field: func(c *Config) any { return &c.Login.OAuth.KeysTokenFile },
			doc:   "File with a bearer token for that URL, which must be https. It is read for each download."},
		{name: oauthGroup + "trust-cert-file", field: func(c *Config) any { return &c.Login.OAuth.TrustCertFile },
			doc: "PEM authorities for that URL, instead of the system's."},
		{name: oauthGroup + "expected-issuer", field: func(c *Config) any { return &c.Login.OAuth.Issuer },
			doc: "Required value of a token's `iss`."},
		{name: oauthGroup + "expected-audience", field: func(c *Config) any { return &c.Login.OAuth.Audience },
			doc: "List of audiences. A token's `aud` must contain one. Without `aud`, its `client_id` must be one."},
		{name: oauthGroup + "allow-missing-audience", def: "false",
			field: func(c *Config) any { return &c.Login.OAuth.AllowMissingAudience },
			doc:   "Accepts all of the issuer's tokens that have no `aud`. `expected-audience` is then optional."},
		{name: oauthGroup + "sub-claim-name", def: "sub",
			field: func(c *Config) any { return &c.Login.OAuth.SubjectClaim },
			doc:   "Claim that holds the user's name."},
		{name: oauthGroup + "groups-claim-name", def: "groups",
			field: func(c *Config) any { return &c.Login.OAuth.GroupsClaim },
			doc:   "Claim that lists the user's [groups](single-sign-on.md#groups)."},
		{name: brokerGroup + "connections-max-reauth-ms", def: "0",
			field: func(c *Config) any { return &c.Login.MaxSession }, check: atLeast(0),
			doc: "Time after which a SASL client must re-authenticate (KIP-368). With 0, " +
				"only a token's expiry ends a session."},
		{name: brokerGroup + "connection-failed-authentication-delay-ms", def: "100ms",
			field: func(c *Config) any { return &c.Login.FailureDelay }, check: between(0, 5000),
			doc: "Delay of the response to a failed login, on the Kafka and HTTP ports."},
	}
}

func httpSecuritySettings() []setting {
	rows := tlsSettings(httpGroup, "HTTP", func(c *Config) *TLS { return &c.HTTP.TLS })
	for i := range rows {
		if name := strings.TrimPrefix(rows[i].name, httpGroup); name == "cert-file" || strings.HasPrefix(name, "key-") {
			rows[i].inherits = brokerGroup + name
		}
	}
	return append(rows,
		setting{name: httpGroup + "anonymous-metrics", def: "false",
			field: func(c *Config) any { return &c.Login.AnonymousMetrics },
			doc: "Serves the metrics that name no topic or group without a [login](authentication.md#the-http-port), " +
				"and while a login cannot be checked."},
		setting{name: httpGroup + "token-lifetime", def: "1h",
			field: func(c *Config) any { return &c.Login.TokenLifetime }, check: atLeast(1000),
			doc: "Lifetime of the access tokens that query engines get for a user's name and password. " +
				"Their keys for [served tables](../guides/engines.md#from-another-machine) last at least as long."})
}

func saslMechanisms(v any) string {
	known := []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI", "PLAIN"}
	names := SASL{Enabled: true, Mechanisms: v.(string)}.Names()
	if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(known, name) }) {
		return "must be a list of " + strings.Join(known, ", ")
	}
	return ""
}

func keysURL(v any) string {
	text := v.(string)
	if strings.HasPrefix(text, "file:") {
		if _, err := location.FromFileURL(text); err != nil {
			return err.Error()
		}
		return ""
	}

	if endpoint(text) != "" {
		return "must be an https, http or file URL without credentials"
	}
	return ""
}

// Authenticates reports whether any Kafka listener identifies its clients.
func (c *Config) Authenticates() bool {
	return slices.ContainsFunc(c.Broker.Listeners(), Listener.Authenticates)
}

// AuthenticatesHTTP reports whether the HTTP port requires a login.
func (c *Config) AuthenticatesHTTP() bool { return c.Authenticates() || c.HTTP.TLS.ClientAuthRequired }

// problemFunc records a problem if wrong is set.
type problemFunc func(wrong bool, name string, value any, message string)

func (c *Config) validateSecurity(add problemFunc) {
	o := &c.Login.OAuth
	keytab, offersKerberos := c.Login.Kerberos.KeytabFile, false
	for _, l := range c.Broker.Listeners() {
		l.TLS.validate(l.Group, add)
		mechanisms := l.SASL.Names()
		offersKerberos = offersKerberos || slices.Contains(mechanisms, "GSSAPI")
		add(slices.Contains(mechanisms, "PLAIN") && !l.TLS.Enabled, l.Group+"sasl.mechanisms", l.SASL.Mechanisms,
			"PLAIN sends the password and needs TLS: set "+l.Group+"tls")
		add(slices.Contains(mechanisms, "OAUTHBEARER") && o.KeysURL == "", l.Group+"sasl.mechanisms", l.SASL.Mechanisms,
			"OAUTHBEARER needs "+oauthGroup+"jwks-endpoint-url")
		add(slices.Contains(mechanisms, "GSSAPI") && keytab == "", l.Group+"sasl.mechanisms", l.SASL.Mechanisms,
			"GSSAPI needs "+kerberosGroup+"keytab-file")
	}
	add(keytab != "" && !offersKerberos, kerberosGroup+"keytab-file", keytab,
		"needs a listener with sasl.enabled=true and GSSAPI in sasl.mechanisms")
	c.HTTP.TLS.validate(httpGroup, add)
	c.validateSignOn(add)
	add(c.Login.AdminPasswordFile != "" && c.Login.InitialUsersFile != "", AdminPasswordSetting, c.Login.AdminPasswordFile,
		"contradicts "+InitialUsersSetting+": remove one of them")
	if o.KeysURL != "" {
		const required = "must be set with " + oauthGroup + "jwks-endpoint-url"
		add(o.Issuer == "", oauthGroup+"expected-issuer", "", required)
		add(len(o.Audiences()) == 0 && !o.AllowMissingAudience, oauthGroup+"expected-audience", "",
			required+"; if the tokens have no aud, list their client ids or set "+oauthGroup+"allow-missing-audience")
		add(o.KeysTokenFile != "" && !strings.HasPrefix(o.KeysURL, "https:"), oauthGroup+"jwks-endpoint-token-file",
			o.KeysTokenFile, "needs an https URL in "+oauthGroup+"jwks-endpoint-url")
		add(o.SubjectClaim == "", oauthGroup+"sub-claim-name", "", required)
	}
}

func (t *TLS) validate(group string, add problemFunc) {
	add(t.Enabled && (t.CertFile == "" || t.KeyFile == ""), group+"tls", true,
		"needs "+group+"cert-file and "+group+"key-file")
	add(t.ClientAuthRequired && (!t.Enabled || t.TrustCertFile == ""), group+"client-auth-required", true,
		"needs "+group+"tls and "+group+"trust-cert-file")
}
