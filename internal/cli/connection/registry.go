package connection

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
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

// registryTimeout bounds one request. It allows for the registry's limit on compiling a schema.
const registryTimeout = 30 * time.Second

// RegistryFlag is the address of the schema registry.
type RegistryFlag struct {
	Address string
	// ForRecords means that the command only looks up the schemas of records. Several clusters may share a registry for
	// that.
	ForRecords bool
	Opened     *url.URL // set by Open
}

// Define adds --schema-registry.
func (f *RegistryFlag) Define(flags *pflag.FlagSet) {
	flags.StringVar(&f.Address, "schema-registry", "",
		"`URL` of a broker's HTTP port; overrides $"+config.RegistryVariable+" (default: the broker is asked)")
}

// Open returns a client that uses the TLS settings and the login of c. It makes requests only to find an address that
// the flag does not name.
func (f *RegistryFlag) Open(ctx context.Context, e *process.Env, c *Flags) (schemas.Registry, error) {
	port, err := c.LocateHTTP(ctx, e, "--schema-registry", f.Address)
	if err != nil {
		return schemas.Registry{}, err
	}
	f.Opened = port.candidates[0]
	if !f.ForRecords { // records may need no schema, and then it does not matter where the port is
		f.Opened, err = port.Find(ctx)
		if err != nil {
			return schemas.Registry{}, err
		}
	}

	client, authorize, err := c.HTTPClient(ctx, e, f.Opened)
	if err != nil {
		return schemas.Registry{}, usage.Error(err)
	}
	direct := func(r *http.Request) error { return directTo(port, r) }
	if f.ForRecords && port.inherited {
		direct = warnOnce(e, direct)
	}
	prepare := func(r *http.Request) error {
		if err := direct(r); err != nil {
			return err
		}
		return authorize(r)
	}

	client.Timeout = registryTimeout
	registry, err := sr.NewClient(sr.URLs(f.Opened.String()), sr.HTTPClient(client), sr.PreReq(prepare),
		sr.UserAgent("korvet"))
	return schemas.Registry{Client: registry}, err
}

// directTo addresses a request to the cluster's HTTP port, which need not be the likeliest candidate.
func directTo(port *HTTPPort, r *http.Request) error {
	address, err := port.Find(r.Context())
	if err != nil {
		return err
	}

	r.URL.Scheme, r.URL.Host = address.Scheme, address.Host
	r.Host = address.Host
	return nil
}

// warnOnce applies a check to the first request only, and turns its failure into a warning.
func warnOnce(e *process.Env, check func(*http.Request) error) func(*http.Request) error {
	var once sync.Once
	return func(r *http.Request) error {
		once.Do(func() {
			if err := check(r); err != nil {
				e.Warn(err.Error())
			}
		})
		return nil
	}
}

// URL returns the registry's address without asking a broker. See Flags.HTTPAddress.
func (f *RegistryFlag) URL(e *process.Env, c *Flags) (*url.URL, error) {
	return c.HTTPAddress(e, "--schema-registry", f.Address)
}

// HTTPClient returns a client with the TLS settings, and a function that adds the login to a request for address.
func (f *Flags) HTTPClient(
	ctx context.Context, e *process.Env, address *url.URL,
) (*http.Client, func(*http.Request) error, error) {
	protocol := f.Protocol
	if f.withholdsLogin(address) {
		e.Warn(fmt.Sprintf("the login of profile %s is not sent to %s: --profile %[1]s sends it", f.profile.Name,
			address.Host))
		protocol.SASL = false
	}
	if protocol.SASL && f.Properties.HasHTTPLogin() && address.Scheme == "http" && !config.IsLoopback(address.Hostname()) {
		e.Warn(fmt.Sprintf("sending the login to %s without TLS", address.Host))
	}
	return f.Properties.HTTP(ctx, protocol)
}

// HTTPAddress returns the URL of a broker's HTTP port. A flag's value takes precedence over the environment and the
// profile. Without any of them it returns the default port, which only LocateHTTP may use.
func (f *Flags) HTTPAddress(e *process.Env, flag, value string) (*url.URL, error) {
	given := f.GivenHTTPAddress(e, value)
	var address string
	if list := units.SplitList(given); len(list) > 0 {
		address = list[0]
	} else if len(SeedBrokers(f.Bootstrap)) > 0 {
		address = net.JoinHostPort(strings.ReplaceAll(location.HostOf(f.httpBroker()), "%", "%25"), e.HTTPPort)
	}
	if !strings.Contains(address, "://") {
		scheme := "http://"
		if f.Protocol.TLS {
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
func (f *Flags) httpBroker() string {
	if f.Saving { // a profile's values are only validated
		return SeedBrokers(f.Bootstrap)[0]
	}
	return reachableSeeds(context.Background(), f.Bootstrap)[0]
}

// GivenHTTPAddress returns "" if the address of the HTTP port follows from that of the brokers.
func (f *Flags) GivenHTTPAddress(e *process.Env, flagValue string) string {
	return cmp.Or(flagValue, f.variable(e, config.RegistryVariable), f.Properties[clientconfig.RegistryURL])
}

// RegistryAdvice returns what to do about an error of the registry's client, or "".
func RegistryAdvice(err error) string {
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

// registryLoginProperty holds user:password for a registry whose login is not that of its Kafka cluster.
const registryLoginProperty = "basic.auth.user.info"

// OpenRegistry returns a client for the registry of one side. It sends no request.
func OpenRegistry(ctx context.Context, e *process.Env, f RegistryFlag, c Flags) (*sr.Client, error) {
	user, password, own := strings.Cut(c.Properties[registryLoginProperty], ":")
	if !own {
		registry, err := f.Open(ctx, e, &c)
		return registry.Client, err
	}
	address, err := f.URL(e, &c)
	if err != nil {
		return nil, usage.Error(err)
	}
	c.Protocol.SASL = false
	client, _, err := c.Properties.HTTP(ctx, c.Protocol)
	if err != nil {
		return nil, usage.Error(err)
	}
	client.Timeout = registryTimeout
	return sr.NewClient(sr.URLs(address.String()), sr.HTTPClient(client), sr.UserAgent("korvet"),
		sr.PreReq(func(r *http.Request) error { r.SetBasicAuth(user, password); return nil }))
}
