// Package redisio is the RESP client for the Redis that holds messages. It has pipelined write connections that never
// resend a request, pools for reads, scripts, and routing to the shards of a Cluster.
package redisio

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// ErrUnavailable means that Redis cannot be reached now. The client keeps reconnecting in the background.
var ErrUnavailable = errors.New("redis unavailable")

// Client is the client of the Redis that holds messages: one server, the primary that Sentinel names, or a Cluster. It
// routes each request to the node that holds its key, and is safe for concurrent use.
type Client struct {
	topology    *redisconn.Topology
	opts        Options
	log         *slog.Logger
	unknownNode *node // closed node that stands in for an unknown primary and fails every request

	mu      sync.RWMutex
	nodes   map[*redisconn.Endpoint]*node // nil after Close
	running sync.WaitGroup
}

// Open starts connecting. With Sentinel or Cluster it first waits for one attempt to read the topology.
func Open(o Options, log *slog.Logger) *Client {
	topology, err := redisconn.Discover(o.Options, log)
	if err != nil {
		log.Warn("cannot find the Redis primaries yet", "error", err)
	}
	c := &Client{topology: topology, opts: o, log: log, nodes: map[*redisconn.Endpoint]*node{}}
	c.unknownNode = newNode(c, nil, "")
	c.unknownNode.close()
	c.allNodes()
	return c
}

// Close closes every connection. Appends in flight end with an unknown outcome.
func (c *Client) Close() {
	c.mu.Lock()
	nodes := c.nodes
	c.nodes = nil
	c.mu.Unlock()
	for _, n := range nodes {
		n.stop(ErrConnClosed)
	}
	c.running.Wait()
	c.topology.Close()
}

// nodeOf returns the node that holds a key.
func (c *Client) nodeOf(key string) *node { return c.node(c.topology.Owner(key)) }

// allNodes connects to every primary.
func (c *Client) allNodes() (nodes []*node) {
	for _, e := range c.topology.Primaries() {
		nodes = append(nodes, c.node(e))
	}
	return nodes
}

// node returns the connections to a primary. They are opened on first use and closed with the endpoint.
func (c *Client) node(e *redisconn.Endpoint) *node {
	c.mu.RLock()
	n := c.nodes[e]
	c.mu.RUnlock()
	if n != nil {
		return n
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e == nil || c.nodes == nil {
		return c.unknownNode
	}
	if c.nodes[e] == nil {
		opened := newNode(c, e, e.Address())
		c.nodes[e] = opened
		c.running.Go(func() {
			opened.run()
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.nodes, e)
		})
	}
	return c.nodes[e]
}

// Identity changes when any primary restarts, fails over, joins or leaves.
func (c *Client) Identity() Identity { return c.topology.Identity() }

// IdentityOf returns the identity of the primary that holds a key.
func (c *Client) IdentityOf(key string) Identity { return c.topology.IdentityOf(key) }

// Shards lists the addresses of the primaries, in order.
func (c *Client) Shards() (addresses []string) {
	for _, n := range c.allNodes() {
		addresses = append(addresses, n.address)
	}
	return addresses
}

// ShardOf returns the address of the primary that holds a key, or "" if none is known.
func (c *Client) ShardOf(key string) string { return c.nodeOf(key).address }

// KeyOrStandby returns key, or its standby on another shard while the shard that holds key is down.
func (c *Client) KeyOrStandby(key string) string { return c.topology.KeyOrStandby(key) }

// Available reports whether any primary can be reached.
func (c *Client) Available() bool { return slices.ContainsFunc(c.allNodes(), (*node).available) }

// Unavailable lists the addresses of the primaries that cannot be reached.
func (c *Client) Unavailable() (addresses []string) {
	for _, n := range slices.DeleteFunc(c.allNodes(), (*node).available) {
		addresses = append(addresses, n.address)
	}
	return addresses
}

// Acquire calls done exactly once, possibly before it returns, with the stream's write connection. While the circuit
// breaker is closed, done is delayed until there is a live connection. While it is open, done gets ErrUnavailable.
func (c *Client) Acquire(stream string, done func(Conn, error)) {
	c.nodeOf(stream).acquire(stream, done)
}

// queryAll queries all primaries concurrently. It returns the results of those that responded, or an error if none did.
func queryAll[T any](ctx context.Context, c *Client, query func(*node, context.Context) (T, error)) ([]T, error) {
	var mu sync.Mutex
	var results []T
	var wg sync.WaitGroup
	failure := ErrUnavailable
	for _, n := range c.allNodes() {
		wg.Go(func() {
			result, err := query(n, ctx)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failure = err
				return
			}
			results = append(results, result)
		})
	}
	wg.Wait()
	if len(results) == 0 {
		return nil, failure
	}
	return results, nil
}
