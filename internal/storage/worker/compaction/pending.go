package compaction

import "github.com/korvet-io/korvet/internal/storage/worker/tick"

// Pending reports whether Compact may have work at a partition. It asks Redis nothing.
func Pending(t *tick.Target) bool {
	s := newState(t)
	return t.Glance.Copied || len(t.Glance.Clean.Holes) > 0 || s.mayBeDue() || s.tombstonesDue()
}
