package redisconn

import (
	"slices"
	"time"
)

// electionTime is how long a Cluster may take to replace a primary that it has declared failed.
const electionTime = 3 * time.Second

// KeyOrStandby returns key, or a key named after it on another shard while the Cluster reports key's shard as failed.
// All processes choose the same key, but not at the same instant, and no content is carried over.
func (t *Topology) KeyOrStandby(key string) string {
	failed := t.failed.Load()
	if failed == nil || !slices.Contains(*failed, t.Owner(key)) {
		return key
	}
	return t.taggedKey(key, func(_ int, owner *Endpoint) bool {
		return owner != nil && !slices.Contains(*failed, owner)
	})
}

// noteFailed records the unreachable primaries as failed if the Cluster agrees, so that a process that is merely cut
// off from a shard does not use a standby key alone.
func (w *clusterWatcher) noteFailed(now time.Time) {
	var down []*Endpoint
	slots := 0
	for _, r := range w.view.slots {
		if e := w.topology.Primary(r.primary); e.unreachable() {
			slots += r.last - r.first + 1
			if !slices.Contains(down, e) {
				down = append(down, e)
			}
		}
	}
	switch {
	case slots == 0 || slots > w.view.failedSlots:
		w.failedSince = time.Time{}
		w.topology.failed.Store(nil)
	case w.failedSince.IsZero():
		w.failedSince = now
	case now.Sub(w.failedSince) >= electionTime:
		w.topology.failed.Store(&down)
	}
}
