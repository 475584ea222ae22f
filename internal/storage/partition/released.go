package partition

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// releasedLog serves reads of a partition that its last leader released, without a takeover. Such a log cannot change
// its end before the next fence, so a consumer of many idle partitions need not cause a fence for each. See
// docs/adr/fencing.md. It is guarded by Partition.mu.
type releasedLog struct {
	ended atomic.Bool // this process has begun a fence; may be read without the lock

	state     *snapshot // nil until it is loaded
	server    redisio.Identity
	checkedAt time.Duration
	checking  bool // a check that nobody waits for is in flight
}

// end leaves all further reads to the leader's state.
func (r *releasedLog) end() {
	r.ended.Store(true)
	r.state = nil
}

// maySkipTakeover reports whether nothing but reads has asked for the partition. Only a leader can have replicas
// confirm the log.
func (p *Partition) maySkipTakeover() bool {
	return !p.released.ended.Load() && p.leader.phase == standby && !p.leader.wanted && p.queue.idle() &&
		!p.replication.awaited()
}

// releasedLocked returns the state of a released log if reads may use it, or nil.
func (p *Partition) releasedLocked() *snapshot {
	r := &p.released
	if r.state == nil || !p.maySkipTakeover() || r.server != p.env.localStore.IdentityOf(p.keys.Stream) {
		return nil
	}
	return r.state
}

// readSnapshot implements logSource.
func (p *Partition) readSnapshot(ctx context.Context, start freshness, req ReadRequest) (snapshot, error) {
	if !p.released.ended.Load() && p.env.cluster.Placement(p.ref) == nil {
		if s, ok, err := p.releasedSnapshot(ctx, start, &req); ok {
			return s, err
		}
	}
	return p.snapshot(ctx, start)
}

// releasedSnapshot is readSnapshot without a takeover. ok is false if one is needed. The state is checked as often as
// a leader refreshes its log start.
func (p *Partition) releasedSnapshot(
	ctx context.Context, start freshness, req *ReadRequest,
) (_ snapshot, ok bool, _ error) {
	r := &p.released
	now := p.env.now()
	p.mu.Lock()
	if r.state == nil && p.maySkipTakeover() {
		p.mu.Unlock()
		s, err := p.loadReleased(ctx, req)
		return s, true, err
	}
	s := p.releasedLocked()
	if s == nil || req.Offset > s.logEnd {
		p.mu.Unlock()
		return snapshot{}, false, nil
	}
	aged := now-r.checkedAt >= startRefreshAge
	mayMislead := aged && (wantsRecords(req, s) || req.Offset < s.logStart)
	wait := start == exactStart || mayMislead
	background := !wait && aged && !r.checking && p.env.tailRefresh.due(r.checkedAt, now)
	r.checking = r.checking || background
	p.mu.Unlock()
	switch {
	case background:
		p.checkReleasedInBackground(s)
	case wait:
		b, err := p.env.localStore.ReadBoundaries(ctx, p.keys, p.topicID)
		return *s, p.onReleasedChecked(s, b, err), nil
	}
	return *s, true, nil
}

func wantsRecords(req *ReadRequest, s *snapshot) bool {
	return req.Offset < s.bounds(s.epoch).End(req.Committed) && (req.MaxBytes > 0 || req.AtLeastOne)
}

// loadReleased reads the log's state from Redis. It keeps the state of a released log, and otherwise starts a takeover.
func (p *Partition) loadReleased(ctx context.Context, req *ReadRequest) (snapshot, error) {
	began := p.env.now()
	server := p.env.localStore.IdentityOf(p.keys.Stream)
	s, err := p.loadWithoutLeading(ctx)
	var fx effects
	p.mu.Lock()
	r, registry := &p.released, s.registry
	switch {
	case err != nil, !p.maySkipTakeover(), registry.TopicID != p.topicID, !registry.Released(server),
		req.Offset > s.logEnd, p.epochNeedsFence(&s):
		p.seekLeadership(&fx)
	case r.state == nil:
		p.cache.bindTo(server)
		p.cache.positions.sizes.Seed(registry)
		p.cache.positions.save(registry.Start())
		s.cached, s.generation = true, p.cache.batches.Generation()
		r.state = new(s)
		r.server = server
		r.checkedAt = began
	case r.server == server && r.state.registry.SameBoundaries(registry): // a concurrent read has loaded it
		s = *r.state
	}
	p.mu.Unlock()
	p.run(&fx)
	p.env.schedule(p)
	return s, err
}

// epochNeedsFence reports whether a released log is served in an epoch that a broker which assigns no epochs
// names only after a fence.
func (p *Partition) epochNeedsFence(s *snapshot) bool {
	return s.epoch != s.registry.Epoch && !p.env.cluster.AssignsEpochs()
}

func (p *Partition) checkReleasedInBackground(s *snapshot) {
	p.env.localStore.Acquire(p.keys.Stream, func(c redisio.Conn, err error) {
		done := func(b redisstream.Boundaries, err error) { p.onReleasedChecked(s, b, err) }
		if err != nil {
			done(redisstream.Boundaries{}, err)
			return
		}
		redisstream.ReadBoundaries(c, p.keys, p.topicID, done)
	})
}

// onReleasedChecked reports whether the state is still valid, and starts a takeover otherwise. If Redis did not
// respond, the state in memory is used, as a leader's is.
func (p *Partition) onReleasedChecked(s *snapshot, b redisstream.Boundaries, err error) (valid bool) {
	var fx effects
	p.mu.Lock()
	p.released.checking, p.released.checkedAt = false, p.env.now()
	valid = p.releasedLocked() == s
	switch {
	case !valid, err != nil:
	case s.registry.Unchanged(b) && b.Assigned.Epoch <= s.epoch && !p.epochNeedsFence(s):
		p.cache.positions.sizes.Seed(s.registry)
	default:
		valid = false
		p.seekLeadership(&fx)
	}
	p.mu.Unlock()
	p.run(&fx)
	p.env.schedule(p)
	return valid
}

// knownBounds returns the bounds if they are known without asking Redis.
func (p *Partition) knownBounds() (Bounds, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.releasedLocked(); s != nil {
		return s.bounds(s.epoch), true
	}
	return p.log.bounds(p.leader.term.epoch), p.log.known
}
