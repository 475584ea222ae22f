package merge

import (
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

// A table's backlog is the files of a requested rewrite, old files with deleted rows, and those whose values are to be
// dropped. It can take days, so it gets what each Run has left after its repairs and merges, and does not count for
// Result.More.

// purgeAge is the age at which a file is rewritten for a single deleted row. It must be below the age at which snapshots
// expire by default, because they date the files.
const purgeAge = 3 * 24 * time.Hour

// PurgeUntil returns the value of Rules.PurgeUntil for a state.
func PurgeUntil(s *tables.State, now time.Time) (sequence int64) {
	for _, snapshot := range s.Metadata().Snapshots() {
		if now.Sub(time.UnixMilli(snapshot.TimestampMs)) >= purgeAge {
			sequence = max(sequence, snapshot.SequenceNumber)
		}
	}
	return sequence
}

// planBacklog returns groups for the backlog's files that no other group has.
func planBacklog(others []rewrite.Group, files *manifest.Files, r *planner) (groups []rewrite.Group) {
	if r.RewriteUntil == 0 && r.PurgeUntil == 0 && r.drop == nil {
		return nil
	}

	planned := map[string]bool{}
	for _, g := range others {
		for _, f := range g.Files {
			planned[f.Location] = true
		}
	}

	// If the column for clustering cannot be used, spans wait, so that a typing error does not undo them.
	losesSpans := r.Cluster.Column != "" && r.clusterBy == nil
	waits := func(f manifest.File) bool {
		return planned[f.Location] || r.Skip[f.Location] || losesSpans && f.IsRun()
	}
	requested := func(f manifest.File) bool {
		byOperator := r.RewriteUntil > 0 && f.Sequence <= r.RewriteUntil
		purged := r.PurgeUntil > 0 && f.Sequence <= r.PurgeUntil && len(files.DeletesOf(&f)) > 0
		return byOperator || purged
	}
	needed := func(f manifest.File) bool { return requested(f) || r.stageOf(f) == awaitingDrop }

	for _, g := range planEach(files, r, needed) {
		due := slices.ContainsFunc(g.Files, requested) || r.dropIsDue(&g, files)
		if due && !slices.ContainsFunc(g.Files, waits) {
			groups = append(groups, g)
		}
	}
	return groups
}

// dropIsDue reports whether a group is rewritten now to drop its values. A file that an engine has changed waits for a
// merge that is due, so that the engine's next statement does not fail.
func (r *planner) dropIsDue(g *rewrite.Group, all *manifest.Files) bool {
	changedByEngine := slices.ContainsFunc(g.Files, func(f manifest.File) bool {
		return !f.Own() || all.DeletedByEngine(&f)
	})
	waitsForMerge := changedByEngine && r.RepairOnly
	return r.stageOf(g.Files...) == awaitingDrop && !waitsForMerge
}
