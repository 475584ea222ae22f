package connection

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
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// A command that is given one address of a cluster has to find the others, and on a host with two clusters
// those may belong to the other one. So it compares the identities behind them before it acts, or sends a login.
// Addresses that the user has named together are not compared.

// IdentifyTimeout bounds each request for an identity.
const IdentifyTimeout = 10 * time.Second

// unusedPortTimeout replaces it for a port that the command may not need, so that most of --timeout is left.
const unusedPortTimeout = 3 * time.Second

// namedBroker is one of the brokers that the user has named.
type namedBroker struct {
	reportwire.Broker
	address string // as the user has given it
}

// askBroker returns what the first broker that responds says of itself.
func (f Flags) askBroker(ctx context.Context) (broker namedBroker, err error) {
	err = f.WithClient(ctx, "korvet", IdentifyTimeout, func(ctx context.Context, client *kgo.Client) error {
		report, seed, err := kafkaadmin.Identify(ctx, client)
		broker = namedBroker{report, client.OptValue(kgo.SeedBrokers).([]string)[seed]}
		return err
	})
	if f.Protocol.SASL && errors.Is(err, kerr.IllegalSaslState) { // the login is only for the HTTP port
		f.Protocol.SASL = false
		return f.askBroker(ctx)
	}
	return broker, err
}

// httpIdentity identifies the installation behind an HTTP port. It sends no login.
func (f *Flags) httpIdentity(ctx context.Context, address *url.URL) (endpoint.Identity, error) {
	header, err := f.readyHeader(ctx, address)
	return endpoint.IdentityIn(header), err
}

// readyHeader returns the headers in which the process behind an HTTP port identifies itself.
func (f *Flags) readyHeader(ctx context.Context, address *url.URL) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, IdentifyTimeout)
	defer cancel()
	client, _, err := f.Properties.HTTP(ctx, clientconfig.Protocol{TLS: f.Protocol.TLS})
	if err != nil {
		return nil, usage.Error(err)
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

// NamesBrokerAt reports whether the user has named a Kafka listener of the broker behind an HTTP port. That is weaker
// evidence than an identity, but a user of that port may have no route to the listener, or lack its TLS or login.
func (f *Flags) NamesBrokerAt(address *url.URL, header http.Header) bool {
	return slices.ContainsFunc(units.SplitList(header.Get(endpoint.PortsHeader)), func(port string) bool {
		return shareBroker(f.Bootstrap, net.JoinHostPort(address.Hostname(), port))
	})
}

// InheritsHTTPAddress reports whether the HTTP port comes from a variable, a file or a profile whose brokers the
// command has replaced.
func (f *Flags) InheritsHTTPAddress(e *process.Env) bool {
	if f.variable(e, config.RegistryVariable) != "" {
		return f.onCommandLine && !shareBroker(f.Bootstrap, f.variable(e, config.BootstrapVariable))
	}

	brokers, _ := f.Properties.Bootstrap() // an invalid list names none
	return f.Properties[clientconfig.RegistryURL] != "" && brokers != "" && !shareBroker(f.Bootstrap, brokers)
}

// checkDefaultBroker fails if the user has named only an HTTP port, and the default broker belongs to another cluster.
func (f *Flags) checkDefaultBroker(ctx context.Context, client *kgo.Client) error {
	if f.OnlyHTTP == nil {
		return nil
	}

	// The command may never use the port, which can be another product's registry or out of reach.
	briefly, cancel := context.WithTimeout(ctx, unusedPortTimeout)
	defer cancel()
	wanted, _ := f.httpIdentity(briefly, f.OnlyHTTP)
	if wanted.Cluster == "" {
		return nil
	}

	found, _, err := kafkaadmin.Identify(ctx, client)
	if err != nil {
		return err
	}
	return OtherClusterError(found.Compare(wanted), f.Bootstrap, f.OnlyHTTP.Host, "name the brokers with --bootstrap-server")
}

// OtherClusterError returns nil unless two addresses are known to belong to different installations.
func OtherClusterError(relation endpoint.Relation, assumed, named, advice string) error {
	switch relation {
	case endpoint.Unrelated:
		return fmt.Errorf("%s belongs to another cluster than %s: %s", assumed, named, advice)
	case endpoint.Copy:
		return fmt.Errorf("%s belongs to another cluster than %s (one is a copy of the other): %s", assumed, named, advice)
	}
	return nil
}

// NamedCluster returns the address that the user has named, and the identity behind it.
func (f *Flags) NamedCluster(ctx context.Context) (address string, _ endpoint.Identity, _ error) {
	if f.OnlyHTTP != nil {
		identity, err := f.httpIdentity(ctx, f.OnlyHTTP)
		return f.OnlyHTTP.Host, identity, err
	}

	broker, err := f.askBroker(ctx)
	if f.profile != nil {
		return "profile " + f.profile.Name, broker.Identity, err
	}
	return f.Bootstrap, broker.Identity, err
}
