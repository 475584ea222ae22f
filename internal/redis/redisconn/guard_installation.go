package redisconn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// shardMarkers is the number of copies of the installation marker in a Cluster. Each stands for an equal range of
// slots. They migrate with their slots, so a shard that was added has some, and one that was emptied lacks them.
const shardMarkers = 128

var installationFields = []string{"cluster_id", "generation", "recovering"}

// shardMarkerTags has the lowest numeric hash tag in each range of slots.
var shardMarkerTags = sync.OnceValue(func() (tags [shardMarkers]string) {
	for n, missing := 0, shardMarkers; missing > 0; n++ {
		tag := strconv.Itoa(n)
		if i := Slot(tag) / (Slots / shardMarkers); tags[i] == "" {
			tags[i] = tag
			missing--
		}
	}
	return tags
})

// InstallationKey is the hash that marks a namespace as an installation's.
func InstallationKey(namespace string) string { return namespace + ":meta" }

// NamespacePattern is the pattern with which SCAN finds a namespace's keys.
func NamespacePattern(namespace string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(namespace) + ":*"
}

// ShardMarkerKeys lists the copies of the installation marker in a Cluster, by slot.
func ShardMarkerKeys(namespace string) []string {
	keys := make([]string, shardMarkers)
	for i := range keys {
		keys[i] = shardMarkerKey(namespace, i)
	}
	return keys
}

func shardMarkerKey(namespace string, i int) string {
	return InstallationKey(namespace) + ":{" + shardMarkerTags()[i] + "}"
}

// installationKeysOn lists the installation markers that a primary should hold.
func (g *Guard) installationKeysOn(e *Endpoint, x *Expectation) []string {
	keys := []string{InstallationKey(g.namespace)}
	if !e.opts.Cluster {
		return keys
	}
	if x.ShardMarkers {
		keys = append(keys, ShardMarkerKeys(g.namespace)...)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return e.opts.topology.Owner(key) != e })
}

// installationKeyNear returns an installation marker on the primary that holds key, from the same range of slots if
// possible. It returns "" if there is none or the Guard is not active.
func (g *Guard) installationKeyNear(e *Endpoint, key string) string {
	x := g.expectation()
	if x == nil || e == nil {
		return ""
	}
	if e.opts.Cluster && x.ShardMarkers && key != InstallationKey(g.namespace) {
		if near := shardMarkerKey(g.namespace, Slot(key)/(Slots/shardMarkers)); e.opts.topology.Owner(near) == e {
			return near
		}
	}
	if keys := g.installationKeysOn(e, x); len(keys) > 0 {
		return keys[0]
	}
	return ""
}

func installationCommand(key string) []string {
	return append([]string{"HMGET", key}, installationFields...)
}

func parseInstallation(v resp.Value) (Installation, error) {
	if err := v.Err(); err != nil {
		return Installation{}, err
	}
	if len(v.Elems) != len(installationFields) {
		return Installation{}, resp.ErrProtocol
	}
	return Installation{v.Elems[0].Str, v.Elems[1].Str, v.Elems[2].Str != ""}, nil
}

// check reads the installation markers on a new connection. A server that cannot show them, such as one that is
// loading, is accepted only if it is the one that the endpoint's other connections lead to.
func (e *Endpoint) check(ctx context.Context, c *Conn) error {
	g := e.opts.Guard
	x := g.expectation()
	if x == nil {
		return nil
	}
	keys := g.installationKeysOn(e, x)
	e.mu.Lock()
	known := !c.server.hidden() && c.server.sameAs(e.server)
	owned := keys
	if known && slices.Equal(keys, e.installationKeys) && len(keys) > 0 { // FLUSHALL removes all of them
		keys = keys[:1]
	}
	e.mu.Unlock()
	if len(keys) == 0 {
		return nil
	}
	commands := make([][]string, len(keys))
	for i, key := range keys {
		commands[i] = installationCommand(key)
	}
	replies, err := NewSession(c.Conn, c.socket).Call(ctx, e.opts.DialTimeout, commands...)
	if err != nil {
		if ctx.Err() != nil {
			err = errNoReply
		}
		return fmt.Errorf("read the installation's marker at %s: %w", e.opts.Address, err)
	}
	_ = c.SetDeadline(time.Time{}) // a failure shows at the first use
	var readErr error
	for _, reply := range replies {
		found, err := parseInstallation(reply)
		switch {
		case err != nil && errorReply(err).Code() == "ASK": // the installation marker is migrating
		case err != nil:
			readErr = err
			if e.opts.Cluster {
				e.opts.topology.Observe(errorReply(err))
			}
		case c.server.replica: // it may be waiting for its first synchronization
			return x.mismatch(e.opts.Address, found)
		default:
			if err := g.enforce(e.opts.Address, found); err != nil {
				return err
			}
			known = true
		}
	}
	if readErr != nil && !known {
		return fmt.Errorf("read the installation's marker at %s: %v", e.opts.Address, readErr)
	}
	if readErr == nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.installationKeys = owned
	}
	return nil
}

// InstallationCheck returns a command that repeats the Guard's check on this connection, for the shard that holds key,
// and a function that handles its reply. On a mismatch that function closes all connections. The command is nil if
// there is nothing to check.
func (c *Conn) InstallationCheck(key string) (command []string, handleReply func(resp.Value)) {
	g := c.endpoint.opts.Guard
	marker := g.installationKeyNear(c.endpoint, key)
	if marker == "" {
		return nil, nil
	}
	return installationCommand(marker), func(reply resp.Value) {
		// after an error, the caller's next command fails in the same way
		if found, err := parseInstallation(reply); err == nil {
			_ = g.enforce(c.endpoint.Address(), found) // after a halt, the caller's next command fails too
		}
	}
}

// Verify repeats the Guard's check for the shard that holds key. FLUSHALL leaves connections open, so callers use it
// before they act on finding nothing. It does nothing for a client without a Guard.
func Verify(ctx context.Context, c rueidis.Client, key string) error {
	own, ok := c.(*client)
	if !ok {
		return nil
	}
	g, e := own.topology.opts.Guard, own.topology.Owner(key)
	marker := g.installationKeyNear(e, key)
	if marker == "" {
		return g.halted()
	}
	found, err := ReadInstallations(ctx, c, marker)
	if err != nil {
		return err
	}
	return g.enforce(e.Address(), found[0])
}

// VerifyAll is Verify for every primary.
func VerifyAll(ctx context.Context, c rueidis.Client) error {
	own, ok := c.(*client)
	if !ok {
		return nil
	}
	for _, e := range own.topology.Primaries() {
		if err := Verify(ctx, c, own.topology.keyOn(e, "", -1)); err != nil {
			return err
		}
	}
	return nil
}

// ReadInstallations reads installation markers. After an error it returns those that could be read.
func ReadInstallations(ctx context.Context, c rueidis.Client, keys ...string) (found []Installation, failure error) {
	commands := make([]rueidis.Completed, len(keys))
	for i, key := range keys {
		commands[i] = c.B().Hmget().Key(key).Field(installationFields...).Build()
	}
	for i, reply := range c.DoMulti(ctx, commands...) {
		f, err := reply.AsStrSlice()
		if err == nil && len(f) != len(installationFields) {
			err = errors.New("wrong number of fields")
		}
		if err != nil {
			failure = fmt.Errorf("read %s: %w", keys[i], err)
			continue
		}
		found = append(found, Installation{f[0], f[1], f[2] != ""})
	}
	return found, failure
}
