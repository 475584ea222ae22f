package worker

import (
	"maps"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// The worker plans from the status that it last read of each partition, with the clock advanced. An idle partition thus
// costs no command until something is due. See docs/adr/storage-worker.md#idle-partitions-are-not-polled.

// cachedStatus is a partition's status as it was last read.
type cachedStatus struct {
	status   redisstream.PartitionStatus
	readAt   time.Time // when the read began
	doneAt   time.Time // when it ended
	identity redisio.Identity
	config   *topicconfig.Effective
	fence    int64
}

// at returns the status with its clock advanced to a local time.
func (st *cachedStatus) at(now time.Time) redisstream.PartitionStatus {
	status := st.status
	status.Now += uint64(max(0, now.Sub(st.doneAt).Milliseconds()))
	return status
}

// statusCache holds the statuses of this worker's partitions. It is safe for concurrent use.
type statusCache struct {
	mu         sync.Mutex
	statuses   map[partition.Ref]*cachedStatus
	changing   map[activity.ID]time.Time // reads that began before this are outdated
	allChanged time.Time                 // the same for all partitions
}

func newStatusCache() *statusCache {
	return &statusCache{statuses: map[partition.Ref]*cachedStatus{}, changing: map[activity.ID]time.Time{}}
}

// load fills in a target's status if it is current, and returns when it was read.
func (c *statusCache) load(t *tick.Target, now time.Time) (readAt time.Time, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := c.statuses[t.Ref]
	if st == nil || st.status.Err != nil {
		return time.Time{}, false
	}
	sameConditions := st.identity == t.Identity && st.fence == t.Fence && sameRetention(st.config, t.Config)
	unchanged := st.readAt.After(c.allChanged) && st.readAt.After(c.changing[activity.IDOf(t.Ref)])
	if !sameConditions || !unchanged {
		return time.Time{}, false
	}
	t.Status = st.at(now)
	return st.readAt, true
}

// sameRetention compares the retention settings. A changed limit must be applied to a fresh status.
func sameRetention(a, b *topicconfig.Effective) bool {
	return a.Delete == b.Delete && a.RetentionMs == b.RetentionMs && a.RetentionBytes == b.RetentionBytes
}

func (c *statusCache) store(t *tick.Target, readAt, doneAt time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.statuses[t.Ref] = &cachedStatus{t.Status, readAt, doneAt, t.Identity, t.Config, t.Fence}
}

// invalidate marks reads of the given partitions as outdated if they begin before until.
func (c *statusCache) invalidate(until time.Time, ids ...activity.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		if until.After(c.changing[id]) {
			c.changing[id] = until
		}
	}
}

func (c *statusCache) invalidateAll(until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.allChanged = until
}

// changingUntil returns the time until which a partition may have changed.
func (c *statusCache) changingUntil(ref partition.Ref) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changing[activity.IDOf(ref)]
}

// keepOnly forgets all partitions except targets.
func (c *statusCache) keepOnly(targets []tick.Target, now time.Time) {
	kept := make(map[activity.ID]bool, len(targets))
	for i := range targets {
		kept[activity.IDOf(targets[i].Ref)] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.statuses, func(ref partition.Ref, _ *cachedStatus) bool { return !kept[activity.IDOf(ref)] })
	maps.DeleteFunc(c.changing, func(id activity.ID, until time.Time) bool { return !kept[id] && until.Before(now) })
}

// each calls visit for every cached status, with the lock held.
func (c *statusCache) each(visit func(partition.Ref, *cachedStatus)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ref, st := range c.statuses {
		visit(ref, st)
	}
}
