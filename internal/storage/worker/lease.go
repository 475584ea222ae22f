package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

const (
	// heartbeats is the number of heartbeats per session timeout.
	heartbeats = 5
	// minHeartbeatTimeout is how long a heartbeat may take, however short the session is.
	minHeartbeatTimeout = 2 * time.Second
)

// lease is this worker's share of the buckets. A value is never changed once it is stored.
type lease struct {
	fences  [topicbucket.Count]int64 // 0: not held
	ends    time.Time                // by this process's clock
	failing bool                     // the last heartbeat published a failure
}

// newest returns the highest fencing number, which rises whenever a bucket is taken; 0 if none is held.
func (l *lease) newest() int64 { return slices.Max(l.fences[:]) }

func (l *lease) buckets() (n int) {
	for _, fence := range l.fences {
		if fence != 0 {
			n++
		}
	}
	return n
}

// bucketLeases takes, renews and releases this worker's buckets. It is safe for concurrent use.
type bucketLeases struct {
	store      Leases
	key        string
	owner      string
	session    time.Duration // how long buckets stay with a worker that sends no heartbeat
	stuckAfter time.Duration // how long heartbeats continue while the worker makes no progress
	log        *slog.Logger
	now        func() time.Time

	failing    func() error                        // returns the failure that heartbeats publish
	mayReplace func(owner string) bool             // reports whether another worker's lease may be taken early
	onChange   func(kept func(partition.Ref) bool) // called after a heartbeat has changed the buckets
	onLost     func()                              // called after all buckets were lost or released

	current  atomic.Pointer[lease]
	highest  atomic.Int64              // highest fencing number ever held
	renewing sync.Mutex                // held during a heartbeat
	progress atomic.Pointer[time.Time] // when the worker last made progress
}

// holds reports whether a bucket is held under a lease that has not expired.
func (b *bucketLeases) holds(bucket int) bool {
	l := b.current.Load()
	return l.fences[bucket] != 0 && b.now().Before(l.ends)
}

func (b *bucketLeases) buckets() int { return b.current.Load().buckets() }

// fence returns the fencing number of a topic's bucket, or 0 if the bucket is not held.
func (b *bucketLeases) fence(topic string) int64 {
	return b.current.Load().fences[topicbucket.Of(topic)]
}

// moved reports whether a target's bucket has been given up since the target was listed.
func (b *bucketLeases) moved(t *tick.Target) bool { return b.fence(t.Ref.Topic) != t.Fence }

// markProgress records that the worker is not stuck, and returns the current time.
func (b *bucketLeases) markProgress() time.Time {
	now := b.now()
	b.progress.Store(&now)
	return now
}

// ensure takes buckets if none are held, and renews them once a third of the session has passed. Tasks call it before
// they write, so that nothing is written under an expired lease. It returns leases.ErrLost if the lease has expired,
// and a *redisstream.HeldError if other workers hold all buckets.
func (b *bucketLeases) ensure(ctx context.Context) error {
	now := b.markProgress()
	l := b.current.Load()
	switch {
	case l.newest() == 0:
		b.renewing.Lock()
	case !now.Before(l.ends):
		b.abandon()
		return fmt.Errorf("%w: expired", leases.ErrLost)
	case l.ends.Sub(now) > 2*b.session/3 && l.failing == (b.failing() != nil): // the last heartbeat still stands
		return nil
	case !b.renewing.TryLock(): // a heartbeat is under way
		return nil
	}
	defer b.renewing.Unlock()
	return b.renew(ctx)
}

// heartbeat renews the lease until ctx ends, so that a long tick does not lose it. It pauses while the worker is stuck.
func (b *bucketLeases) heartbeat(ctx context.Context) {
	for beat := time.Tick(b.session / heartbeats); ; {
		select {
		case <-ctx.Done():
			return
		case <-beat:
		}
		if last := b.progress.Load(); last == nil || b.now().Sub(*last) > b.stuckAfter+pollEvery {
			continue
		}
		b.renewing.Lock()
		err := b.renew(ctx)
		b.renewing.Unlock()
		if errors.Is(err, leases.ErrLost) { // ticks report other failures
			b.log.Warn("storage worker: another process took over", "error", err)
		}
	}
}

// renew sends one heartbeat. The caller holds b.renewing.
func (b *bucketLeases) renew(ctx context.Context) error {
	before := b.current.Load()
	after := *before
	request := b.request(before, b.session)
	if failure := b.failing(); failure != nil {
		request.Failure = fmt.Sprintf("%.500s", failure.Error())
	}
	after.ends = b.now().Add(b.session)
	after.failing = request.Failure != ""
	limited, cancel := context.WithTimeout(ctx, max(b.session/heartbeats, minHeartbeatTimeout))
	defer cancel()
	fences, err := b.store.Lease(limited, request)
	switch _, held := errors.AsType[*redisstream.HeldError](err); {
	case err == nil:
		copy(after.fences[:], fences)
		b.highest.Store(max(b.highest.Load(), after.newest()))
	case held, errors.Is(err, leases.ErrLost):
		b.abandon()
		return err
	case before.newest() == 0, ctx.Err() != nil, misconfigured(err):
		return err
	}
	// While the leases are unreachable the buckets are kept, so that work on other shards goes on. Should
	// another worker reach the leases and take the buckets, the fencing numbers keep this one harmless.
	stored := b.current.CompareAndSwap(before, &after)
	if stored && after.fences != before.fences {
		b.onChange(func(ref partition.Ref) bool {
			bucket := topicbucket.Of(ref.Topic)
			return before.fences[bucket] == 0 || before.fences[bucket] == after.fences[bucket]
		})
		b.log.Info("storage worker: this process has the lease",
			"buckets", after.buckets(), "of", topicbucket.Count, "fence", after.newest())
	}
	return nil
}

// misconfigured reports whether Redis refuses heartbeats for a reason that no failover or resharding will end.
func misconfigured(err error) bool {
	refused, ok := errors.AsType[*redisio.RefusedError](err)
	return ok && slices.Contains([]string{"WRONGTYPE", "NOPERM", "ERR"}, refused.Code)
}

func (b *bucketLeases) request(held *lease, length time.Duration) leases.Request {
	return leases.Request{
		Key: b.key, Owner: b.owner, LengthMs: length.Milliseconds(), Held: held.fences[:],
		Highest: b.highest.Load(), Gone: b.mayReplace,
	}
}

// forgetFenced forgets a bucket whose fencing number was refused. If Redis still lists it as this worker's, as after a
// failover that lost a handover, the next heartbeat gets a higher number.
func (b *bucketLeases) forgetFenced(topic string, fence int64) {
	before := b.current.Load()
	bucket := topicbucket.Of(topic)
	if before.fences[bucket] == fence {
		after := *before
		after.fences[bucket] = 0
		b.current.CompareAndSwap(before, &after) // otherwise the next refusal tries again
	}
}

// abandon forgets a lease that this process no longer holds.
func (b *bucketLeases) abandon() {
	b.current.Store(&lease{})
	b.onLost()
}

// release gives the buckets back, so that other workers need not wait for the session to end. Background jobs must have
// ended.
func (b *bucketLeases) release(ctx context.Context) {
	if _, err := b.store.Lease(ctx, b.request(&lease{}, 0)); err != nil && b.buckets() > 0 {
		b.log.Info("storage worker: cannot release the lease: it will expire", "error", err)
	}
	b.abandon()
}
