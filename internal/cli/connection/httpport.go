package connection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// HTTPPort finds the HTTP port of the cluster that the user has named. Unless the user names the port too, the broker
// says where it is. A container or a tunnel can put another cluster at that address, so the port must identify itself
// before it gets a login or any other request. It is safe for concurrent use.
type HTTPPort struct {
	connection *Flags
	flag       string     // with which the user can name the port
	candidates []*url.URL // the likeliest first; never empty
	inherited  bool       // see InheritsHTTPAddress

	broker    namedBroker
	brokerErr error // why the broker could not be asked
	untold    bool  // neither the user nor the broker has named the port

	mu    sync.Mutex
	found *url.URL
}

// LocateHTTP asks the broker if that is necessary, and sends no HTTP request. value is that of the flag for the port.
func (f *Flags) LocateHTTP(ctx context.Context, e *process.Env, flag, value string) (*HTTPPort, error) {
	if f.Invalid != nil {
		return nil, usage.Error(f.Invalid)
	}
	address, err := f.HTTPAddress(e, flag, value)
	if err != nil {
		return nil, usage.Error(err)
	}

	p := &HTTPPort{connection: f, flag: flag, candidates: []*url.URL{address}}
	p.inherited = value == "" && f.InheritsHTTPAddress(e)
	given := f.GivenHTTPAddress(e, value) != ""
	if given && !p.inherited {
		p.found = address
		return p, nil
	}

	p.broker, p.brokerErr = f.askBroker(ctx)
	if given || p.brokerErr != nil {
		return p, nil
	}
	if p.broker.HTTP.Port == 0 {
		p.untold = true
		return p, nil
	}

	// The default port stays as the last resort, because a container or a proxy may publish the listener there.
	told := listenerURLs(p.broker.HTTP, location.HostOf(p.broker.address), f.Protocol.TLS)
	p.candidates = appendNew(told, address)
	return p, nil
}

// listenerURLs returns where a broker's HTTP listener may be, for a client that reaches the broker at host. That name
// comes first, because it is known to work from here and to match the broker's certificate.
func listenerURLs(l reportwire.HTTPListener, host string, usesTLS bool) (urls []*url.URL) {
	add := func(host string, port int) {
		// A user who has asked for TLS gets no plain text on the network without asking for that too.
		scheme := "http"
		if l.TLS || usesTLS && !config.IsLoopback(host) {
			scheme = "https"
		}
		urls = appendNew(urls, &url.URL{Scheme: scheme, Host: net.JoinHostPort(host, strconv.Itoa(port))})
	}

	add(host, cmp.Or(l.AdvertisedPort, l.Port))
	add(host, l.Port)
	if l.Host != "" && !isOutOfReach(l, host) {
		add(l.Host, l.Port)
	}
	return urls
}

// isOutOfReach reports whether a listener is bound to the loopback address of a host that may be another machine.
func isOutOfReach(l reportwire.HTTPListener, host string) bool {
	return config.IsLoopback(l.Host) && !config.IsLoopback(host)
}

func appendNew(urls []*url.URL, u *url.URL) []*url.URL {
	if slices.ContainsFunc(urls, func(other *url.URL) bool { return *other == *u }) {
		return urls
	}
	return append(urls, u)
}

// Find returns the first candidate that belongs to the cluster, or else the failure of the likeliest one. Only a
// success is remembered, so a command that runs for long outlasts a restart of the broker.
func (p *HTTPPort) Find(ctx context.Context) (*url.URL, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found != nil {
		return p.found, nil
	}
	if p.untold {
		return nil, fmt.Errorf("%s does not say where its HTTP port is: name it with %s", p.connection.Bootstrap, p.flag)
	}

	var failure error
	for _, address := range p.candidates {
		err := p.check(ctx, address)
		if err == nil {
			p.found = address
			return address, nil
		}
		failure = cmp.Or(failure, err)
	}
	return nil, p.explain(failure)
}

// check fails if an address may belong to another cluster than the named brokers.
func (p *HTTPPort) check(ctx context.Context, address *url.URL) error {
	f := p.connection
	header, err := f.readyHeader(ctx, address)
	found := endpoint.IdentityIn(header)
	if found.Cluster == "" && p.inherited { // it may be another product's registry
		return nil
	}
	if err != nil {
		return err
	}

	// The broker's first answer may be from before a failover of Redis.
	if p.brokerErr == nil && found.Compare(p.broker.Identity) == endpoint.Copy {
		if again, err := f.askBroker(ctx); err == nil {
			p.broker = again
		}
	}

	advice := "name the cluster's HTTP port with " + p.flag
	switch {
	case p.brokerErr != nil && !f.Named: // the user has named no cluster that the port could differ from
		return nil
	case p.brokerErr != nil && f.NamesBrokerAt(address, header):
		return nil
	case p.brokerErr != nil:
		return fmt.Errorf("cannot check that %s belongs to the cluster of %s, so %s: %w", address.Host, f.Bootstrap,
			advice, p.brokerErr)
	case found.Cluster == "":
		return fmt.Errorf("%s does not identify itself as a broker of the cluster of %s: %s", address.Host,
			f.Bootstrap, advice)
	}
	return OtherClusterError(found.Compare(p.broker.Identity), address.Host, f.Bootstrap, advice)
}

// explain adds to a failed request what the broker's answer says about its cause.
func (p *HTTPPort) explain(err error) error {
	listener := p.broker.HTTP
	tried := p.candidates[0]
	switch {
	case !errors.As(err, new(*url.Error)):
		return err
	case p.brokerErr != nil:
		return fmt.Errorf("%w (the broker cannot be asked for its HTTP port: %v)", err, p.brokerErr)
	case listener.Port == 0: // the address was given, and the broker says nothing about it
		return err
	case isOutOfReach(listener, tried.Hostname()):
		return fmt.Errorf("%w (the broker's korvet.http.host is %q)", err, listener.Host)
	case !listener.TLS && tried.Scheme == "https":
		return fmt.Errorf("%w (the broker's HTTP port has no TLS, so it is used only if you name http://%s)", err, tried.Host)
	}
	return err
}
