package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// A command that is given one address of a cluster has to find the others, and on a host with two clusters
// those may belong to the other one. So it compares the identities behind them before it acts, or sends a login.
// Addresses that the user has named together are not compared.

// identifyTimeout bounds each request for an identity.
const identifyTimeout = 10 * time.Second

// unusedPortTimeout replaces it for a port that the command may not need, so that most of --timeout is left.
const unusedPortTimeout = 3 * time.Second

// namedBroker is one of the brokers that the user has named.
type namedBroker struct {
	reportwire.Broker
	address string // as the user has given it
}

// askBroker returns what the first broker that responds says of itself.
func (f connectionFlags) askBroker(ctx context.Context) (broker namedBroker, err error) {
	err = f.withClient(ctx, "korvet", identifyTimeout, func(ctx context.Context, client *kgo.Client) error {
		report, seed, err := kafkaadmin.Identify(ctx, client)
		broker = namedBroker{report, client.OptValue(kgo.SeedBrokers).([]string)[seed]}
		return err
	})
	if f.protocol.SASL && errors.Is(err, kerr.IllegalSaslState) { // the login is only for the HTTP port
		f.protocol.SASL = false
		return f.askBroker(ctx)
	}
	return broker, err
}

// httpIdentity identifies the installation behind an HTTP port. It sends no login.
func (f *connectionFlags) httpIdentity(ctx context.Context, address *url.URL) (endpoint.Identity, error) {
	header, err := f.readyHeader(ctx, address)
	return endpoint.IdentityIn(header), err
}

// readyHeader returns the headers in which the process behind an HTTP port identifies itself.
func (f *connectionFlags) readyHeader(ctx context.Context, address *url.URL) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	client, _, err := f.properties.HTTP(ctx, clientconfig.Protocol{TLS: f.protocol.TLS})
	if err != nil {
		return nil, usageError{err}
	}
	defer client.CloseIdleConnections()

	ready := url.URL{Scheme: address.Scheme, Host: address.Host, Path: "/readyz"}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, ready.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	return resp.Header, resp.Body.Close()
}

// namesBrokerAt reports whether the user has named a Kafka listener of the broker behind an HTTP port. That is weaker
// evidence than an identity, but a user of that port may have no route to the listener, or lack its TLS or login.
func (f *connectionFlags) namesBrokerAt(address *url.URL, header http.Header) bool {
	return slices.ContainsFunc(units.SplitList(header.Get(endpoint.PortsHeader)), func(port string) bool {
		return shareBroker(f.bootstrap, net.JoinHostPort(address.Hostname(), port))
	})
}

// inheritsHTTPAddress reports whether the HTTP port comes from a variable, a file or a profile whose brokers the
// command has replaced.
func (f *connectionFlags) inheritsHTTPAddress(e *env) bool {
	if f.variable(e, config.RegistryVariable) != "" {
		return f.onCommandLine && !shareBroker(f.bootstrap, f.variable(e, config.BootstrapVariable))
	}

	brokers, _ := f.properties.Bootstrap() // an invalid list names none
	return f.properties[clientconfig.RegistryURL] != "" && brokers != "" && !shareBroker(f.bootstrap, brokers)
}

// checkDefaultBroker fails if the user has named only an HTTP port, and the default broker belongs to another cluster.
func (f *connectionFlags) checkDefaultBroker(ctx context.Context, client *kgo.Client) error {
	if f.onlyHTTP == nil {
		return nil
	}

	// The command may never use the port, which can be another product's registry or out of reach.
	briefly, cancel := context.WithTimeout(ctx, unusedPortTimeout)
	defer cancel()
	wanted, _ := f.httpIdentity(briefly, f.onlyHTTP)
	if wanted.Cluster == "" {
		return nil
	}

	found, _, err := kafkaadmin.Identify(ctx, client)
	if err != nil {
		return err
	}
	return otherClusterError(found.Compare(wanted), f.bootstrap, f.onlyHTTP.Host, "name the brokers with --bootstrap-server")
}

// otherClusterError returns nil unless two addresses are known to belong to different installations.
func otherClusterError(relation endpoint.Relation, assumed, named, advice string) error {
	switch relation {
	case endpoint.Unrelated:
		return fmt.Errorf("%s belongs to another cluster than %s: %s", assumed, named, advice)
	case endpoint.Copy:
		return fmt.Errorf("%s belongs to another cluster than %s (one is a copy of the other): %s", assumed, named, advice)
	}
	return nil
}
