package worker

import (
	"context"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// auditSize is how many idle partitions all workers together read per tick, to find unreported changes.
const auditSize = 32

type statusRedis interface {
	Shards
	ReadStatuses(ctx context.Context, keys []redisstream.Keys) ([]redisstream.PartitionStatus, error)
}

// statusReader fills in the status of targets, from the cache or from Redis. markChanged, read and reload are safe for
// concurrent use.
type statusReader struct {
	redis    statusRedis
	activity Activity       // may be nil
	observer StatusObserver // may be nil
	// verified reports whether a partition was checked against its table, so that copied segments may leave Redis.
	verified func(partition.Ref) bool
	now      func() time.Time
	cache    *statusCache
}

// markChanged records that this process may have changed a partition.
func (r *statusReader) markChanged(ref partition.Ref) {
	r.cache.invalidate(r.now(), activity.IDOf(ref))
	if r.observer != nil {
		r.observer.StatusChanged(ref)
	}
}

// pollActivity invalidates the cached statuses of the partitions that brokers have reported as active.
func (r *statusReader) pollActivity(ctx context.Context) {
	var active []activity.ID
	complete := false
	if r.activity != nil {
		active, complete = r.activity.Poll(ctx)
	}
	until := r.now().Add(activity.Lasts)
	r.cache.invalidate(until, active...)
	if !complete {
		r.cache.invalidateAll(until)
	}
}

// load fills in the status of targets. It reads from Redis the ones that may have changed, and up to audit others,
// least recently read first.
func (r *statusReader) load(ctx context.Context, targets []tick.Target, audit int) error {
	r.pollActivity(ctx)
	type cached struct {
		target *tick.Target
		readAt time.Time
	}
	var outdated []*tick.Target
	var idle []cached
	now := r.now()
	for i := range targets {
		t := &targets[i]
		t.Identity = r.redis.IdentityOf(t.Keys.Stream)
		readAt, current := r.cache.load(t, now)
		t.Idle = current
		if current {
			t.Verified = r.verified(t.Ref)
			idle = append(idle, cached{t, readAt})
		} else {
			outdated = append(outdated, t)
		}
	}
	if audit > 0 {
		slices.SortFunc(idle, func(a, b cached) int { return a.readAt.Compare(b.readAt) })
	}
	for _, c := range idle[:min(audit, len(idle))] {
		outdated = append(outdated, c.target)
	}
	return r.read(ctx, outdated...)
}

// read reads the status of targets from Redis. With several shards, a failure is stored in each status and not
// returned.
func (r *statusReader) read(ctx context.Context, targets ...*tick.Target) error {
	keys := make([]redisstream.Keys, len(targets))
	for i, t := range targets {
		keys[i] = t.Keys
		t.Identity = r.redis.IdentityOf(t.Keys.Stream)
	}
	began := r.now()
	statuses, err := r.redis.ReadStatuses(ctx, keys)
	if err != nil {
		if ctx.Err() != nil || !sharded(r.redis) {
			return err
		}
		statuses = slices.Repeat([]redisstream.PartitionStatus{{Err: err}}, len(keys))
	}
	done := r.now()
	for i, t := range targets {
		t.Status = statuses[i]
		t.Verified = r.verified(t.Ref)
		r.cache.store(t, began, done)
		if r.observer != nil && t.Config.RemoteStorage {
			r.observer.StatusRead(t.Ref, &t.Status, began)
		}
	}
	return nil
}

// reload reads one target again. It returns redisstream.ErrDeleted if the topic was deleted or recreated.
func (r *statusReader) reload(ctx context.Context, t *tick.Target) error {
	t.Idle = false
	switch err := r.read(ctx, t); {
	case err != nil:
		return err
	case t.Status.Err != nil:
		return t.Status.Err
	case t.Status.TopicID != t.TopicID:
		return redisstream.ErrDeleted
	}
	return nil
}
