package redisconn

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// client is a rueidis client whose connections are opened, and closed after a failover, by a Topology.
type client struct {
	rueidis.Client
	topology *Topology
	replicas *Replicas // nil if writes wait for nothing
	timeline atomic.Pointer[knownTimeline]
}

func (c *client) Close() {
	if c.replicas != nil {
		c.replicas.Close()
	}
	c.Client.Close()
	c.topology.Close()
}

// Nodes returns a client for each primary, by address.
func (c *client) Nodes() map[string]rueidis.Client {
	nodes := map[string]rueidis.Client{}
	for address, node := range c.Client.Nodes() {
		if e := c.topology.Owner(""); e != nil && !c.topology.opts.Cluster {
			address = e.Address()
		}
		if !c.topology.opts.Cluster || c.topology.Primary(address) != nil {
			nodes[address] = primaryClient{node, c.topology, address}
		}
	}
	return nodes
}

// EachPrimary calls use for every one of a client's Nodes, until that fails. It also fails if they lack a primary, as
// they do once a Cluster has marked it as down.
func EachPrimary(c rueidis.Client, use func(primary rueidis.Client) error) error {
	nodes := c.Nodes()
	if own, ok := c.(*client); ok && len(nodes) < len(own.topology.Primaries()) {
		return ErrNoPrimary
	}

	for address, primary := range nodes {
		if err := use(primary); err != nil {
			return fmt.Errorf("redis at %s: %w", address, err)
		}
	}
	return nil
}

// primaryClient is one of a client's Nodes.
type primaryClient struct {
	rueidis.Client
	topology *Topology
	address  string
}

// KeyOn returns a key with the given prefix that is stored on one of a client's Nodes. Without Cluster it returns
// prefix itself.
func KeyOn(node rueidis.Client, prefix string) string {
	if p, ok := node.(primaryClient); ok {
		return p.topology.keyOn(p.topology.Primary(p.address), prefix, -1)
	}
	return prefix
}

// OptionsOf returns the options that one of a client's Nodes was opened with; zero for any other client.
func OptionsOf(node rueidis.Client) Options {
	if p, ok := node.(primaryClient); ok {
		return p.topology.opts
	}
	return Options{}
}

// Time builds a TIME command for the primary that holds a key.
func Time(c rueidis.Client, key string) rueidis.Completed { return c.B().Time().Build().SetSlot(key) }

// IdentityOf identifies the primary that holds a key. It is zero before the first connection to that server, and for a
// client that does not come from NewClient.
func IdentityOf(c rueidis.Client, key string) Identity {
	if own, ok := c.(*client); ok {
		if e := own.topology.Owner(key); e != nil {
			return e.Identity()
		}
	}
	return Identity{}
}

// Servers identifies all of a client's primaries together, as Topology.Identity does. It is empty for a client that does
// not come from NewClient.
func Servers(c rueidis.Client) string {
	own, ok := c.(*client)
	if !ok {
		return ""
	}
	id := own.topology.Identity()
	return id.RunID + id.ReplID
}

// AnySilent reports whether one of a client's primaries neither responds nor refuses connections.
func AnySilent(c rueidis.Client) bool {
	own, ok := c.(*client)
	return ok && own.topology.find((*Endpoint).Silent) != nil
}

// NewClient connects a rueidis client for commands that are few and small. timeout bounds one command.
func NewClient(o Options, timeout time.Duration) (rueidis.Client, error) {
	o.dropSilent = o.Cluster // callers such as the heartbeat go from shard to shard, and must not be held up by one
	t, err := Discover(o, slog.New(slog.DiscardHandler))
	c := &client{topology: t}
	if err == nil {
		option := t.clientOption(timeout)
		c.Client, err = openClient(option)
		// a proxy without RESP3, and maybe without CLIENT
		if _, refused := errors.AsType[*rueidis.RedisError](err); refused {
			option.AlwaysRESP2, option.ClientName = true, ""
			c.Client, err = openClient(option)
		}
	}
	if err != nil {
		t.Close()
		return nil, err
	}
	c.replicas = NewReplicas(t)
	return c, nil
}

// openClient closes the client that rueidis may return together with an error.
func openClient(option rueidis.ClientOption) (rueidis.Client, error) {
	c, err := rueidis.NewClient(option)
	if err != nil && c != nil {
		c.Close()
	}
	return c, err
}

func (t *Topology) clientOption(timeout time.Duration) rueidis.ClientOption {
	o := &t.opts
	option := rueidis.ClientOption{
		InitAddress: []string{o.String()},
		DialCtxFn:   t.dialForClient,
		ClientName:  "korvet",
		// for rueidis's own HELLO and PING
		Dialer:              net.Dialer{Timeout: o.DialTimeout, KeepAlive: keepAlive},
		ConnWriteTimeout:    timeout,
		RetryDelay:          retryDelay,
		DisableCache:        true,
		ForceSingleClient:   !o.Cluster,
		PipelineMultiplex:   -1, // one connection is enough
		RingScaleEachConn:   8,
		ReadBufferEachConn:  32 << 10,
		WriteBufferEachConn: 32 << 10,
		BlockingPoolSize:    8, // up to five wait for calls from other processes
	}
	if !o.Cluster {
		return option
	}
	option.InitAddress = []string{t.anyPrimary()}
	for _, e := range t.Primaries() {
		option.InitAddress = append(option.InitAddress, e.Address())
	}
	option.TLSConfig = o.TLS       // selects the nodes' TLS ports
	option.AlwaysPipelining = true // so that a closed connection triggers a refresh of rueidis's slot map
	option.ClusterOption.MaxMovedRedirections = 16
	option.RetryDelay = func(attempts int, _ rueidis.Completed, _ error) time.Duration {
		if attempts > 2 { // by default, reads from a dead shard are retried until their deadline
			return -1
		}
		return minPoll
	}
	return option
}

// anyPrimary is a placeholder address, by which rueidis finds the cluster again after all nodes it knew are gone.
func (t *Topology) anyPrimary() string {
	host, _, _ := net.SplitHostPort(t.opts.Address)
	return net.JoinHostPort(host, "0")
}

func (t *Topology) dialForClient(ctx context.Context, address string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
	e := t.Primary(address)
	if all := t.Primaries(); len(all) > 0 && (!t.opts.Cluster || address == t.anyPrimary()) {
		e = all[rand.IntN(len(all))]
	}
	if e == nil { // rueidis may have learned of a change first
		t.refresh(address)
		wait.Sleep(ctx, stragglerWait)
		e = t.Primary(address)
	}
	if e == nil {
		return nil, fmt.Errorf("%w at %s", ErrNoPrimary, address)
	}
	c, err := e.Dial(ctx)
	if err != nil {
		return nil, err
	}
	return c, nil
}
