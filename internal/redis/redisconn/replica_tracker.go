package redisconn

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// countInterval is the time between two counts of a primary's replicas.
	countInterval = time.Second
	// shortCountInterval applies instead while writes are refused.
	shortCountInterval = 200 * time.Millisecond
	// joinWait is how long a replica has to confirm a write in order to be in sync. After a diskless
	// synchronization it is online for up to a second before it receives anything.
	joinWait = 2 * time.Second
)

// replicaTracker keeps the replicaState of one primary current. It counts only once on a server that has no replicas
// and should have none. It is safe for concurrent use.
type replicaTracker struct {
	topology  *Topology
	endpoint  *Endpoint
	positions *positions

	updating sync.Mutex // serializes changes of state
	state    atomic.Pointer[replicaState]

	busy     chan struct{} // a lock, held during I/O, that guards the fields below
	conn     counterConn
	promoted bool // the address led to this server's primary before, and it has had no replica since
}

func newReplicaTracker(t *Topology, e *Endpoint, p *positions) *replicaTracker {
	r := &replicaTracker{
		topology: t, endpoint: e, positions: p, busy: make(chan struct{}, 1),
		conn: counterConn{topology: t, endpoint: e},
	}
	d := &t.opts.Durability
	r.state.Store(&replicaState{Durability: d, known: max(d.Replicas, 0)})
	return r
}

// awaited reports whether writes need a confirmation. Before the first count they might.
func (r *replicaTracker) awaited() bool {
	s := r.state.Load()
	return r.topology.opts.WaitsForDisk() || !s.counted() || s.replicated()
}

func (r *replicaTracker) update(change func(*replicaState)) *replicaState {
	r.updating.Lock()
	defer r.updating.Unlock()
	next := *r.state.Load()
	change(&next)
	r.state.Store(&next)
	return &next
}

// track counts the replicas at intervals until ctx ends.
func (r *replicaTracker) track(ctx context.Context) {
	for {
		s := r.state.Load()
		unused := s.counted() && s.known == 0 && s.inSync == 0 && !r.endpoint.hasReplicas.Load()
		if !unused || s.identity != r.endpoint.Identity() {
			_ = r.count(ctx) // writes report why they fail
		}
		interval := countInterval
		if s := r.state.Load(); !s.counted() || s.admit(1) != nil {
			interval = shortCountInterval
		}
		if !wait.Sleep(ctx, interval) {
			break
		}
	}
	r.busy <- struct{}{}
	r.conn.close()
	<-r.busy
}

// withConn calls f with the tracker's connection open.
func (r *replicaTracker) withConn(ctx context.Context, f func() error) error {
	select {
	case r.busy <- struct{}{}:
		defer func() { <-r.busy }()
	case <-ctx.Done():
		return errNoReply
	}
	return r.conn.use(ctx, f)
}

// count brings the state up to date.
func (r *replicaTracker) count(ctx context.Context) error {
	err := r.withConn(ctx, func() error { return r.countConnected(ctx) })
	if err != nil {
		return fmt.Errorf("count replicas: %w", err)
	}
	return nil
}

// listing is what a primary shows about its replicas.
type listing struct {
	info               string // the reply to INFO replication
	online, responding int
	countKey, count    string // ReplicaCountKey and its value
	position           int64  // the replication counter's value; -1 if it could not be read
}

func (r *replicaTracker) list(ctx context.Context) (listing, error) {
	key := r.topology.keyOn(r.endpoint, ReplicaCountKey(r.topology.opts.Durability.Namespace), -1)
	replies, err := r.conn.call(ctx, []string{"INFO", "replication"}, []string{"GET", key}, []string{"GET", r.conn.key})
	if err != nil {
		return listing{}, err
	}
	for _, reply := range replies {
		refusal := errorReply(reply.Err())
		if refusal != "" && !Unsupported(refusal) && !Redirected(refusal) {
			return listing{}, refusal
		}
	}
	l := listing{info: replies[0].Str, countKey: key, count: replies[1].Str, position: -1}
	l.online, l.responding = countReplicas(ListReplicas(l.info))
	if configured := r.topology.opts.Durability.Replicas; configured > 0 && InfoField(l.info, "connected_slaves") == "" {
		l.online, l.responding = configured, configured // they are hidden, so only WAIT can tell
	}
	if replies[2].Err() == nil {
		l.position, _ = strconv.ParseInt(replies[2].Str, 10, 64)
	}
	return l, nil
}

func (r *replicaTracker) countConnected(ctx context.Context) error {
	l, err := r.list(ctx)
	if err != nil {
		return err
	}
	before := r.state.Load()
	start := *before
	newServer := before.identity != r.conn.identity
	if newServer {
		start = replicaState{Durability: before.Durability, identity: r.conn.identity}
		r.inspectNewServer(before.identity, l)
	}
	confirmed, noWait, err := r.probe(ctx, l.responding, &start)
	if err != nil {
		return err
	}
	known := r.known(l, before, confirmed)
	after := r.update(func(s *replicaState) {
		if newServer {
			*s = start
		}
		now := time.Now()
		s.noWait = noWait
		if confirmed > s.inSync {
			s.setInSync(confirmed, now)
		}
		s.observe(l.online, l.responding, now)
		s.setKnown(known, now)
	})
	r.logChange(before, after)
	r.promoted = r.promoted && !after.shortSince.IsZero()
	if err := r.storeCount(ctx, l, after); err != nil {
		return err
	}
	return r.consultWitnesses(ctx, after)
}

// inspectNewServer compares a server with the one before it.
func (r *replicaTracker) inspectNewServer(previous Identity, l listing) {
	r.promoted = previous.ReplID != "" && previous.ReplID == InfoField(l.info, "master_replid2")
	onRewind := r.topology.opts.Durability.OnRewind
	if onRewind != nil && l.position >= 0 && r.positions.rewound(r.conn.key, r.conn.identity, l.position) {
		onRewind(r.endpoint.Address(), r.conn.identity)
	}
}

// probe returns how many replicas confirm a new write, if more respond than are in sync. A server that refuses WAIT
// is used without it, unless the settings ask for replicas or the AOF.
func (r *replicaTracker) probe(ctx context.Context, responding int, s *replicaState) (
	confirmed int, noWait bool, err error,
) {
	if s.Replicas != CountReplicas {
		responding = min(responding, s.Replicas)
	}
	if s.noWait || responding <= s.inSync {
		return 0, s.noWait, nil
	}
	aof := r.topology.opts.WaitAOF
	result, err := r.conn.await(ctx, waitRequest{replicas: responding, aof: aof, timeout: joinWait})
	_, waitFailed := errors.AsType[waitError](err)
	optional := s.Replicas == CountReplicas && !aof
	if waitFailed && optional && Unsupported(err) {
		r.endpoint.log.Warn("Redis refuses WAIT, so acks=all does not wait for its replicas, and a failover may lose "+
			"acknowledged records", "error", err)
		return 0, true, nil
	}
	return result.replicas, false, err
}

// known returns how many replicas the primary should have. At first contact those are the ones that confirmed a write.
func (r *replicaTracker) known(l listing, before *replicaState, confirmed int) int {
	stored, found := decodeReplicaCount(l.count, r.endpoint.Address(), l.info, r.topology.opts.Cluster)
	switch {
	case before.Replicas != CountReplicas:
		return before.Replicas
	case found:
		return stored
	case before.counted():
		return before.known
	}
	return confirmed
}

// storeCount keeps the number of replicas for processes that start while some are missing.
func (r *replicaTracker) storeCount(ctx context.Context, l listing, s *replicaState) error {
	value := encodeReplicaCount(s.known, r.endpoint.Address(), l.info)
	stored, found := decodeReplicaCount(l.count, r.endpoint.Address(), l.info, r.topology.opts.Cluster)
	current := found && stored == s.known && strings.Contains(l.count, InfoField(l.info, "master_replid"))
	if s.Replicas != CountReplicas || s.known == 0 || current {
		return nil
	}
	_, err := r.conn.call(ctx, []string{"EVAL", replicaCountLua, "1", l.countKey, value})
	return err // after an error reply, the next count tries again
}

// dropTo records that only n replicas of a server have confirmed a write in time.
func (r *replicaTracker) dropTo(id Identity, n int) *replicaState {
	before := r.state.Load()
	after := r.update(func(s *replicaState) {
		if s.identity == id && n < s.inSync {
			s.setInSync(n, time.Now())
		}
	})
	r.logChange(before, after)
	return after
}

func (r *replicaTracker) logChange(before, after *replicaState) {
	switch {
	case after.inSync == before.inSync && after.known == before.known:
	case after.inSync < after.known:
		r.endpoint.log.Warn("not all of Redis's replicas are in sync", "in_sync", after.inSync, "replicas", after.known)
	default:
		r.endpoint.log.Info("writes wait for Redis's replicas", "in_sync", after.inSync, "replicas", after.known)
	}
}

// confirmMajority returns nil if enough replicas follow the primary that no other server can have replaced it.
func (r *replicaTracker) confirmMajority(ctx context.Context) error {
	if !r.awaited() {
		return nil
	}
	if s := r.state.Load(); !s.counted() || s.identity != r.endpoint.Identity() {
		if err := r.count(ctx); err != nil {
			return err
		}
	}
	s := r.state.Load()
	required := s.required(1)
	if err := s.admit(1); err != nil || required == 0 {
		return err
	}
	var result waited
	err := r.withConn(ctx, func() (err error) {
		if r.conn.identity != s.identity {
			return errReplaced
		}
		result, err = r.conn.await(ctx, waitRequest{replicas: required, timeout: joinWait})
		return err
	})
	if err == nil && result.replicas < required {
		return behind(result.replicas, required)
	}
	return err
}
