package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// registryTimeout bounds one request. It allows for the registry's limit on compiling a schema.
const registryTimeout = 30 * time.Second

// registryFlag is the address of the schema registry.
type registryFlag struct {
	address string
	// forRecords means that the command only looks up the schemas of records. Several clusters may share a registry for
	// that.
	forRecords bool
	opened     *url.URL // set by open
}

func (f *registryFlag) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.address, "schema-registry", "",
		"`URL` of a broker's HTTP port; overrides $"+config.RegistryVariable+" (default: the broker is asked)")
}

// open returns a client that uses the TLS settings and the login of c. It makes requests only to find an address that
// the flag does not name.
func (f *registryFlag) open(ctx context.Context, e *env, c *connectionFlags) (schemas.Registry, error) {
	port, err := c.locateHTTP(ctx, e, "--schema-registry", f.address)
	if err != nil {
		return schemas.Registry{}, err
	}
	f.opened = port.candidates[0]
	if !f.forRecords { // records may need no schema, and then it does not matter where the port is
		f.opened, err = port.find(ctx)
		if err != nil {
			return schemas.Registry{}, err
		}
	}

	client, authorize, err := c.httpClient(ctx, e, f.opened)
	if err != nil {
		return schemas.Registry{}, usageError{err}
	}
	direct := func(r *http.Request) error { return directTo(port, r) }
	if f.forRecords && port.inherited {
		direct = warnOnce(e, direct)
	}
	prepare := func(r *http.Request) error {
		if err := direct(r); err != nil {
			return err
		}
		return authorize(r)
	}

	client.Timeout = registryTimeout
	registry, err := sr.NewClient(sr.URLs(f.opened.String()), sr.HTTPClient(client), sr.PreReq(prepare),
		sr.UserAgent("korvet"))
	return schemas.Registry{Client: registry}, err
}

// directTo addresses a request to the cluster's HTTP port, which need not be the likeliest candidate.
func directTo(port *httpPort, r *http.Request) error {
	address, err := port.find(r.Context())
	if err != nil {
		return err
	}

	r.URL.Scheme, r.URL.Host = address.Scheme, address.Host
	r.Host = address.Host
	return nil
}

// warnOnce applies a check to the first request only, and turns its failure into a warning.
func warnOnce(e *env, check func(*http.Request) error) func(*http.Request) error {
	var once sync.Once
	return func(r *http.Request) error {
		once.Do(func() {
			if err := check(r); err != nil {
				e.warn(err.Error())
			}
		})
		return nil
	}
}

func (f *registryFlag) url(e *env, c *connectionFlags) (*url.URL, error) {
	return c.httpAddress(e, "--schema-registry", f.address)
}

// httpClient returns a client with the TLS settings, and a function that adds the login to a request for address.
func (f *connectionFlags) httpClient(
	ctx context.Context, e *env, address *url.URL,
) (*http.Client, func(*http.Request) error, error) {
	protocol := f.protocol
	if f.withholdsLogin(address) {
		e.warn(fmt.Sprintf("the login of profile %s is not sent to %s: --profile %[1]s sends it", f.profile.Name,
			address.Host))
		protocol.SASL = false
	}
	if protocol.SASL && f.properties.HasHTTPLogin() && address.Scheme == "http" && !config.IsLoopback(address.Hostname()) {
		e.warn(fmt.Sprintf("sending the login to %s without TLS", address.Host))
	}
	return f.properties.HTTP(ctx, protocol)
}

// httpAddress returns the URL of a broker's HTTP port. A flag's value takes precedence over the environment and the
// profile. Without any of them it returns the default port, which only locateHTTP may use.
func (f *connectionFlags) httpAddress(e *env, flag, value string) (*url.URL, error) {
	given := f.givenHTTPAddress(e, value)
	var address string
	if list := units.SplitList(given); len(list) > 0 {
		address = list[0]
	} else if len(seedBrokers(f.bootstrap)) > 0 {
		address = net.JoinHostPort(strings.ReplaceAll(location.HostOf(f.httpBroker()), "%", "%25"), e.httpPort)
	}
	if !strings.Contains(address, "://") {
		scheme := "http://"
		if f.protocol.TLS {
			scheme = "https://"
		}
		address = scheme + address
	}
	parsed, err := url.Parse(strings.TrimRight(address, "/"))
	isHTTP := err == nil && (parsed.Scheme == "http" || parsed.Scheme == "https")
	if !isHTTP || parsed.Host == "" {
		return nil, errors.New(flag + " must be a URL such as http://broker:8080")
	}
	return parsed, nil
}

// httpBroker returns the broker whose HTTP port is the default: the first one that is up.
func (f *connectionFlags) httpBroker() string {
	if f.saving { // a profile's values are only validated
		return seedBrokers(f.bootstrap)[0]
	}
	return reachableSeeds(context.Background(), f.bootstrap)[0]
}

// givenHTTPAddress returns "" if the address of the HTTP port follows from that of the brokers.
func (f *connectionFlags) givenHTTPAddress(e *env, flagValue string) string {
	return cmp.Or(flagValue, f.variable(e, config.RegistryVariable), f.properties[clientconfig.RegistryURL])
}

// registryAdvice returns what to do about an error of the registry's client, or "".
func registryAdvice(err error) string {
	const name = "Name a broker's HTTP port with --schema-registry, " + config.RegistryVariable + " or a profile."
	failure, responded := errors.AsType[*sr.ResponseError](err)
	switch {
	case !responded && errors.As(err, new(*url.Error)):
		return name
	case !responded:
		return ""
	case schemas.IsNotFound(err):
		return "List the subjects with 'korvet schemas list', or add one with 'korvet schemas register'."
	case failure.StatusCode == http.StatusUnauthorized:
		return "Log in with a profile, --command-config or the --sasl flags. A Kerberos ticket does not count here."
	case failure.StatusCode == http.StatusForbidden:
		return "Log in as another user, or have an administrator grant access with 'korvet acls add'."
	case failure.StatusCode == http.StatusNotFound:
		return "That server has no schema registry, or it is disabled. " + name
	}
	return ""
}
