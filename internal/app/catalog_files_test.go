package app

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
)

// boundTo is a socket that only has an address.
type boundTo struct {
	net.Listener
	ip string
}

func (b boundTo) Addr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(b.ip)} }

func TestFilesAreServedOnlyToThoseWhoCanReadRecords(t *testing.T) {
	const anywhere, public, loopback = "0.0.0.0", "192.0.2.1", "127.0.0.1"
	const sasl, noConsole = "--korvet.broker.sasl.enabled=true", "--korvet.console.enabled=false"
	const serveFiles = "--korvet.storage.remote.catalog.serve-files="
	const directory, bucket = "--korvet.storage.remote.path=file:///tier", "--korvet.storage.remote.path=s3://lake/tier"
	for name, c := range map[string]struct {
		kafka, http  string // where Kafka is bound, and where the request has arrived
		flags        []string
		header, user string
		mutualTLS    bool
		upgraded     bool
		want         error
	}{
		"by default":                {kafka: loopback, http: public, header: "Via"},
		"at Kafka's address":        {kafka: public, http: public, flags: []string{noConsole}},
		"on Kafka's machine":        {kafka: public, http: loopback, flags: []string{noConsole}},
		"Kafka on loopback":         {kafka: loopback, http: public, flags: []string{noConsole}, want: errFilesNoRoute},
		"Kafka on another network":  {kafka: "192.0.2.2", http: public, flags: []string{noConsole}, want: errFilesNoRoute},
		"a proxy for HTTP alone":    {kafka: loopback, http: loopback, header: "Via", flags: []string{noConsole}, want: errFilesNoRoute},
		"a user of the console":     {kafka: loopback, http: public, flags: []string{sasl}, user: "ann"},
		"the shared token":          {kafka: anywhere, flags: []string{sasl}, user: "catalog-token", want: errFilesForToken},
		"a certificate for HTTP":    {kafka: anywhere, flags: []string{sasl, noConsole}, user: "CN=a", want: errFilesNoRoute},
		"Kafka needs a certificate": {kafka: anywhere, flags: []string{noConsole}, mutualTLS: true, want: errFilesNoRoute},
		"turned off":                {flags: []string{serveFiles + "false"}, want: errFilesOff},
		"a worker":                  {flags: []string{"--korvet.broker.enabled=false"}, want: errFilesOfWorker},

		"upgraded, a user":            {kafka: anywhere, upgraded: true, flags: []string{sasl}, user: "ann"},
		"upgraded, turned on":         {kafka: anywhere, upgraded: true, flags: []string{serveFiles + "always", bucket}},
		"upgraded, true, a directory": {kafka: anywhere, upgraded: true, flags: []string{serveFiles + "true", directory}},
		"upgraded, true, a bucket": {
			kafka: anywhere, upgraded: true, flags: []string{serveFiles + "true", bucket}, want: errBucketNeedsConsent,
		},
		"upgraded, a user, a bucket": {
			kafka: anywhere, upgraded: true, flags: []string{sasl, bucket}, user: "ann", want: errBucketNeedsConsent,
		},
	} {
		cfg := load(t, c.flags...)
		listener := kafkaListener{cfg.Broker.Listeners()[0], boundTo{ip: c.kafka}}
		listener.TLS.ClientAuthRequired = c.mutualTLS

		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, boundTo{ip: c.http}.Addr())
		ctx = security.WithCaller(ctx, security.Caller{Principal: security.User(c.user)})
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://broker/", nil)
		r.Header.Set(c.header, "1")

		policy := filePolicy{
			cfg: cfg, listeners: []kafkaListener{listener},
			alwaysServed: func() bool { return !c.upgraded },
		}
		if err := policy.admit(r); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestCredentialsForFilesEndWithTheirLogin(t *testing.T) {
	secured := load(t, "--korvet.broker.sasl.enabled=true")
	seen := map[string]bool{}
	for name, c := range map[string]struct {
		cfg      *config.Config
		stamp    string
		lifetime time.Duration
	}{
		"no login":          {load(t), "", revocableLifetime},
		"a token":           {load(t, "--korvet.storage.remote.catalog.token=a"), "", revocableLifetime},
		"a password":        {secured, "a", revocableLifetime},
		"a provider's user": {secured, "", time.Hour},
	} {
		standing := users.Standing{HasAccess: c.stamp != "", Stamp: c.stamp}
		policy := filePolicy{cfg: c.cfg, standing: func(string, string) (users.Standing, error) { return standing, nil }}
		login, err := policy.login(security.Caller{})
		if err != nil || seen[login.Stamp] || login.Lifetime != c.lifetime {
			t.Errorf("%s: got %+v, %v", name, login, err)
		}
		seen[login.Stamp] = true
	}
}
