package redisconn

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/redis/rueidis"
)

// knownTimeline is the timeline of a client's servers.
type knownTimeline struct{ servers, name string }

// Timeline returns a name that changes whenever a client's Redis may have lost acknowledged writes. Unless that Redis
// is Managed, every restart and failover counts. The result describes the servers that the client has last reached.
func Timeline(ctx context.Context, c rueidis.Client) (string, error) {
	own, ok := c.(*client)
	if !ok {
		return "", nil
	}
	if known := own.timeline.Load(); known != nil && known.servers == Servers(c) {
		return known.name, nil
	}

	own.topology.identifyAll(ctx)
	servers := Servers(c)
	var name string
	if managed := managedOf(c); managed != nil {
		var err error
		name, err = managed.Timeline(ctx)
		if err != nil {
			return "", fmt.Errorf("find out whether Redis has lost writes: %w", err)
		}
	}

	name = cmp.Or(name, servers)
	own.timeline.Store(&knownTimeline{servers, name})
	return name, nil
}

// JointTimeline returns a short name that changes with the Timeline of either Redis. Both clients may be the same.
func JointTimeline(ctx context.Context, metadata, records rueidis.Client) (string, error) {
	ofMetadata, err := Timeline(ctx, metadata)
	if err != nil {
		return "", err
	}
	ofRecords, err := Timeline(ctx, records)
	if err != nil {
		return "", err
	}

	sum := sha256.Sum256([]byte(ofMetadata + " " + ofRecords))
	return fmt.Sprintf("%x", sum[:8]), nil
}

// identifyAll connects to the primaries that have not been used yet, so that their first use does not look like a
// failover.
func (t *Topology) identifyAll(ctx context.Context) {
	for _, e := range t.Primaries() {
		if e.Identity() != (Identity{}) || e.unreachable() {
			continue
		}
		c, err := e.Dial(ctx)
		if err == nil {
			_ = c.Close()
		}
	}
}

// Reach sends one command to each primary that holds some of the keys, which brings Timeline up to date for them.
func Reach(ctx context.Context, c rueidis.Client, keys []string) error {
	var commands rueidis.Commands
	seen := map[Identity]bool{}
	for _, key := range keys {
		server := IdentityOf(c, key)
		if !seen[server] {
			commands = append(commands, c.B().Exists().Key(key).Build())
		}
		seen[server] = server != Identity{}
	}

	for _, reply := range c.DoMulti(ctx, commands...) {
		if err := reply.Error(); err != nil {
			return fmt.Errorf("reach redis: %w", err)
		}
	}
	return nil
}

// OnlyOn returns a context with which a command for key reaches the given server or none. Pass it to c as it is,
// without deriving another context from it.
//
// A client reconnects by itself, so a command that is based on what one server had could otherwise change its
// successor. rueidis asks a context for its error after it has chosen the connection, and by then the Endpoint has the
// identity of that connection's server.
func OnlyOn(ctx context.Context, c rueidis.Client, key string, server Identity) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	replaced := func() bool { return IdentityOf(c, key) != server }
	return &serverContext{Context: ctx, cancel: cancel, replaced: replaced}, cancel
}

type serverContext struct {
	context.Context
	cancel   context.CancelFunc
	replaced func() bool
}

func (c *serverContext) Err() error {
	if c.replaced() {
		c.cancel()
	}
	return c.Context.Err()
}
