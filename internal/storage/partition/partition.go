package partition

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/batchcache"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// scope holds a partition's identity and dependencies. It is immutable, and shared by the partition's components.
type scope struct {
	ref     Ref
	topicID string
	keys    redisstream.Keys
	env     *env
	logger  *slog.Logger
}

// Partition coordinates the components of one partition's log. Methods that collect effects or end in Locked require
// mu; the others take it themselves. Replies from Redis arrive on the connections' goroutines.
type Partition struct {
	*scope

	mu          sync.Mutex
	leader      leadership
	queue       appendQueue
	producers   producerState
	log         logState
	times       timeIndex
	roller      segmentRoller
	replication replication
	refresh     startRefresh
	released    releasedLog
	history     history
	repair      repair

	cache     readCache
	reader    logReader
	watchers  watchers
	scheduled atomic.Bool // the manager will tick it
}

func newPartition(ref Ref, e *env) *Partition {
	s := &scope{
		ref: ref, topicID: ref.TopicID(), keys: redisstream.NewKeys(e.Namespace, ref.Topic, ref.Partition), env: e,
		logger: e.log.With("topic", ref.Topic, "partition", ref.Partition),
	}
	p := &Partition{
		scope:     s,
		leader:    leadership{scope: s},
		producers: newProducerState(e.MaxProducers),
		cache:     readCache{batches: batchcache.NewLog[encoding](e.cache)},
	}
	p.replication = replication{
		replicas: e.replicas, stream: s.keys.Stream, minInSync: e.topics.MinReplicas(ref), producers: &p.producers,
	}
	p.queue = appendQueue{appender: redisstream.NewAppender(s.keys), producers: &p.producers}
	p.reader = logReader{scope: s, source: p, cache: &p.cache}
	return p
}

// advance takes the next step that is possible now: resign, fence, repair, roll or send.
func (p *Partition) advance(now time.Duration, fx *effects) {
	// Only one append or fence is in flight. An append takes its offsets from the log end, so if Redis refused one and
	// accepted the next, the log would have a hole.
	if p.queue.inFlight != nil || p.leader.phase == fencing || p.leader.phase == closed {
		return
	}

	// If a producer returned now, the deletion could overtake its append and remove the new state. The next leader would
	// then store a retry of that batch again.
	if p.producers.removing {
		return
	}

	if err := p.env.cluster.Placement(p.ref); err != nil {
		if !p.repair.pending() || !errors.Is(err, ErrNotLeader) {
			p.repair = repair{}
			p.resign(err, now, fx)
			return
		}
		p.queue.failWaiting(err, fx) // only this broker can repair the log, so it resigns afterwards
	}
	if p.queue.idle() && !p.leader.needsTerm(p.replication.hasWaiters()) && !p.repair.pending() {
		return
	}

	// While an append has an unknown outcome, the log end is unknown too, and the next append could reuse its offsets.
	// Without a lease, another broker may have appended. A fence settles both.
	if p.queue.unresolved != nil || !p.leader.mayWrite(now) {
		p.fence(now, fx)
		return
	}

	// Records that Redis has lost are stored again before any new one, because a stream only grows at its end.
	if p.repair.active {
		p.continueRepair(now, fx)
		return
	}

	if len(p.queue.waiting) == 0 || p.awaitsUpload(now, fx) || p.rollFirst(now, fx) {
		return
	}
	switch g, needsFence := p.buildGroup(now, fx); {
	case g != nil:
		p.queue.inFlight = g
		fx.send = g
	case needsFence:
		p.leader.endTerm()
		p.fence(now, fx)
	}
}

// tick enforces deadlines and retries postponed work. It reports whether the partition needs further ticks.
func (p *Partition) tick() (busy bool) {
	now, timeout := p.env.now(), p.env.RequestTimeout
	var fx effects
	p.mu.Lock()
	p.queue.expireSent(now, &fx)
	p.replication.expire(now, &fx)
	if p.queue.stalled(now, timeout) || p.roller.stalled(now, timeout) {
		fx.disconnectSilent(p.leader.term.conn)
	}
	if p.leader.stalled(now, timeout) {
		fx.disconnectSilent(p.leader.attempt.conn)
	}
	p.queue.expireWaiting(now, &fx)
	p.advance(now, &fx)
	unreplicated := p.checkReplication(&fx)
	appending := !p.queue.idle() && !p.queue.onlyUploading()
	takingOver := p.leader.phase == fencing || p.leader.needsTerm(false)
	replicating := p.replication.hasWaiters() || unreplicated
	busy = appending || takingOver || p.roller.busy || replicating || p.repair.pending()
	p.mu.Unlock()
	p.run(&fx)
	return busy
}

// close ends the partition: everything that waits fails with err, and nothing more is sent.
func (p *Partition) close(err error) {
	var fx effects
	p.mu.Lock()
	p.closeLocked(err, &fx)
	p.mu.Unlock()
	p.run(&fx)
}

func (p *Partition) closeLocked(err error, fx *effects) {
	if !p.leader.close(err) {
		return
	}
	p.queue.failWaiting(err, fx)
	p.queue.failUnresolved(err, fx)
	p.replication.fail(err, fx)
	p.log.known = false
	p.repair = repair{}
	p.cache.clear()
	p.cache.batches.DropRetired(0)
	fx.wakeAll = true
}

// shutdown waits until every batch is answered, closes the partition and releases its lease.
func (p *Partition) shutdown(ctx context.Context) error {
	var lease *leaseRelease
	err := p.await(ctx, func() bool {
		lease = p.leader.release()
		return p.queue.idle() && p.leader.phase != fencing && !p.replication.hasWaiters() && !p.repair.active
	})
	p.close(ErrClosed)
	if err != nil || lease == nil || !lease.conn.Alive() {
		return err
	}
	_, err = redisio.Await(ctx, func(done func(bool, error)) { lease.send(p.keys, done) })
	return err
}

// delete closes the partition and removes its keys from Redis.
func (p *Partition) delete(ctx context.Context) error {
	p.close(ErrUnknownPartition)
	// An append in flight would re-create the state hash.
	if err := p.await(ctx, func() bool { return p.queue.inFlight == nil }); err != nil {
		return readError(err)
	}
	if err := p.env.localStore.Delete(ctx, p.keys, p.topicID); err != nil {
		return err
	}
	p.mu.Lock()
	fx := effects{staleTokens: append(p.leader.retiredTokens(), p.leader.term.token)}
	p.mu.Unlock()
	p.run(&fx)
	return nil
}

// await polls a condition, under the lock, until it holds.
func (p *Partition) await(ctx context.Context, condition func() bool) error {
	for {
		p.mu.Lock()
		ok := condition()
		p.mu.Unlock()
		if ok {
			return nil
		}
		if !wait.Sleep(ctx, time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}
