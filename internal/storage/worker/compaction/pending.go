package compaction

import (
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// Pending reports whether Compact may have work at a partition. It sends no commands.
func Pending(t *tick.Target) bool {
	s := newState(t)
	c := &t.Status.Compaction
	unfinished := t.Status.HasRewrite || c.Moving || len(c.PendingRewrites) > 0
	mayFreeMemory := t.Throttled && mayBeSparse(&t.Status)
	return unfinished || mayFreeMemory || s.mayBeDue() || s.tombstonesDue()
}

// mayBeSparse reports whether a stream may have holes that are worth a rewrite under pressure. Appends to the open
// stream hide its holes until the next pass measures them.
func mayBeSparse(status *redisstream.PartitionStatus) bool {
	for number, before := range status.Compaction.Densities {
		sparse := number != status.Open || float64(status.Length) < rewriteFillThrottled*float64(before.Entries)
		if sparse && before.Nodes >= minRewriteNodes {
			return true
		}
	}
	return false
}
