package cleanup

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
)

// Expire removes snapshots from the table's history and returns their number. It also adds a checkpoint when one is
// due, or to correct the totals. It changes only metadata, and returns base if there is too little to do. Reclaim
// deletes the files later, once they are unreferenced and no reader can be using them.
func Expire(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, r Rules,
) (*tables.State, int, error) {
	if err := base.CheckFence(fence); err != nil {
		return nil, 0, fmt.Errorf("expire snapshots: %w", err)
	}

	m := base.Metadata()
	if !base.AllowsCleanup() {
		return base, 0, nil
	}

	now := t.Chain.Now()
	refs, updates := expireRefs(m, now)
	mainRules := r.forBranch(m, refs[table.MainBranch])
	kept := checkpoints(m, mainRules, now)
	keep := heads(refs)
	for _, s := range kept {
		keep[s.SnapshotID] = true
	}

	ids, due := expired(m, mainRules.MaxAge, keep, r.histories(base, refs, len(kept), now), now)
	checkpoint := checkpointDue(m, mainRules, kept, due, now) || snapshot.HasWrongTotals(ctx, t.Manifests, m)

	// The guard is a tag on the current snapshot, which keeps an engine's expiry from deleting live files.
	guarded := len(snapshot.GuardUpdates(m, m)) == 0
	if !due && !checkpoint && len(updates) == 0 && guarded {
		return base, 0, nil
	}

	if len(ids) > 0 {
		updates = append(updates, base.Expiring(ids)...)
	}

	var s *tables.State
	var err error
	if checkpoint {
		s, err = commitCheckpoint(ctx, t, base, fence, updates)
	} else {
		s, err = t.Change(ctx, base, updates)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("expire snapshots: %w", err)
	}
	return s, len(ids), nil
}

// expired returns the snapshots to remove, and whether that is worth a commit: they are a tenth of the snapshots that
// are not checkpoints, or one of them is an hour overdue or lies behind a gap in the history.
func expired(
	m table.Metadata, maxAge time.Duration, keep map[int64]bool, histories map[string]snapshot.Ancestry, now time.Time,
) (ids []int64, due bool) {
	for _, history := range histories {
		for _, s := range history {
			keep[s.SnapshotID] = true
		}
	}

	all := m.Snapshots()
	line := snapshot.Ancestors(m.CurrentSnapshot(), all)
	retained := histories[table.MainBranch]
	others := 0
	for _, s := range all {
		if !snapshot.IsCheckpoint(&s) {
			others++
		}
		age := now.Sub(time.UnixMilli(s.TimestampMs))

		// A snapshot that is older than all retained ones goes at once, even if only the limit on their number excludes it.
		// One that branches off from them, as a reverted truncation does, stays until it is maxAge old.
		besideLine := !snapshot.IsCheckpoint(&s) && !retained.Strands(&s)
		if keep[s.SnapshotID] || besideLine && age <= maxAge {
			continue
		}

		ids = append(ids, s.SnapshotID)
		due = due || age > maxAge+time.Hour || line.Strands(&s)
	}

	return ids, len(ids) > 0 && (due || len(ids)*10 >= others)
}
