package redisconn

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// ErrNoPrimary means that no primary is known for a key, as during a failover.
var ErrNoPrimary = errors.New("no redis primary is known")

// Topology knows which primary holds each key: the configured address, the primary that Sentinel names, or the owner of
// the key's slot in a Cluster. When a server stops being a primary, its Endpoint is closed. It is safe for concurrent
// use.
type Topology struct {
	opts    Options
	log     *slog.Logger
	stop    context.CancelFunc
	running sync.WaitGroup
	stale   chan string // requests a new slot map; the value is the address of a node to query first, or ""

	routes   atomic.Pointer[routes]
	failed   atomic.Pointer[[]*Endpoint] // primaries that are down and have not been replaced; nil if there are none
	changes  atomic.Uint64               // counts new routes and replaced servers
	combined atomic.Pointer[combinedIdentity]
	reports  atomic.Pointer[[]sentinelReport] // each Sentinel's latest; nil without Sentinel
}

// combinedIdentity caches the identity of a Cluster.
type combinedIdentity struct {
	Identity
	changes uint64 // the value of Topology.changes that it was computed for
}

// routes is an immutable map from keys to primaries.
type routes struct {
	primaries []*Endpoint // by address
	owners    []*Endpoint // by slot; nil without Cluster
}

// Discover starts following a topology. With Sentinel or Cluster it waits for the first response, and returns an error
// if there is none. The Topology keeps trying in that case, and must always be closed.
func Discover(o Options, log *slog.Logger) (*Topology, error) {
	ctx, stop := context.WithCancel(context.Background())
	t := &Topology{opts: o, log: log, stop: stop, stale: make(chan string, 1)}
	t.routes.Store(&routes{})
	switch {
	case o.Cluster:
		return t, t.followCluster(ctx)
	case o.Sentinel.Master != "":
		return t, t.followSentinels(ctx)
	}
	t.routes.Store(&routes{primaries: []*Endpoint{Open(o, log.With("redis", o.Address))}})
	return t, nil
}

// Close closes all connections.
func (t *Topology) Close() {
	t.stop()
	t.running.Wait()
	for _, e := range t.Primaries() {
		e.Close()
	}
}

// Primaries lists the primaries that hold keys, by address. The result must not be changed.
func (t *Topology) Primaries() []*Endpoint { return t.routes.Load().primaries }

// Owner returns the primary that holds a key, or nil if none is known.
func (t *Topology) Owner(key string) *Endpoint {
	switch r := t.routes.Load(); {
	case r.owners != nil:
		return r.owners[Slot(key)]
	case len(r.primaries) > 0:
		return r.primaries[0]
	}
	return nil
}

// Primary returns the primary at an address, or nil.
func (t *Topology) Primary(address string) *Endpoint {
	return t.find(func(e *Endpoint) bool { return e.Address() == address })
}

func (t *Topology) find(match func(*Endpoint) bool) *Endpoint {
	all := t.Primaries()
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i]
	}
	return nil
}

// Identity changes when any primary restarts, fails over, joins or leaves, but not when a slot moves, which loses no
// data. All processes that have reached the same servers agree on it. Without Cluster it is the primary's own.
func (t *Topology) Identity() Identity {
	if !t.opts.Cluster {
		return t.IdentityOf("")
	}
	changes := t.changes.Load()
	if cached := t.combined.Load(); cached != nil && cached.changes == changes {
		return cached.Identity
	}
	var servers []string
	for _, e := range t.Primaries() {
		id := e.Identity()
		servers = append(servers, id.RunID+"/"+id.ReplID)
	}
	slices.Sort(servers)
	sum := sha256.Sum256([]byte(strings.Join(servers, " ")))
	id := Identity{RunID: clusterRunID, ReplID: hex.EncodeToString(sum[:])}
	t.combined.Store(&combinedIdentity{id, changes})
	return id
}

// IdentityOf returns the identity of the primary that holds a key; zero until one has been reached.
func (t *Topology) IdentityOf(key string) Identity {
	if e := t.Owner(key); e != nil {
		return e.Identity()
	}
	return Identity{}
}

// setPrimaries replaces the routes; slots is nil without Cluster. Only one goroutine calls it at a time.
func (t *Topology) setPrimaries(addresses []string, slots []slotRange) {
	next, byAddress := &routes{}, map[string]*Endpoint{}
	for _, address := range slices.Compact(slices.Sorted(slices.Values(addresses))) {
		e := t.Primary(address)
		if e == nil {
			o := t.opts
			o.Address, o.onReplaced = address, func() { t.changes.Add(1) }
			o.topology = t
			e = Open(o, t.log.With("redis", address))
		}
		next.primaries, byAddress[address] = append(next.primaries, e), e
	}
	if slots != nil {
		next.owners = make([]*Endpoint, Slots)
	}
	for _, r := range slots {
		for slot := r.first; slot <= r.last; slot++ {
			next.owners[slot] = byAddress[r.primary]
		}
	}
	for _, e := range t.Primaries() { // first, so that no write reaches a deposed primary once its successor is in use
		if byAddress[e.Address()] == nil {
			t.log.Warn("redis server is no longer used as a primary: closing its connections", "redis", e.Address())
			e.Close()
		}
	}
	t.routes.Store(next)
	t.changes.Add(1)
}

// mayBeFailingOver reports whether there is no primary, or one is unreachable.
func (t *Topology) mayBeFailingOver() bool {
	return len(t.Primaries()) == 0 || t.find((*Endpoint).unreachable) != nil
}
