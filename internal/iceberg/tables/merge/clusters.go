package merge

import (
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/clustering"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

// A clustered partition is a sequence of spans. A span is a range of offsets whose rows are divided among files by the
// value of one column. Each of these files is a run: it holds one range of values, in offset order. A query for one
// value then opens one run of each span, and a consumer can still seek an offset.
//
// This file decides which loose files, those outside any span, become spans. A span is never merged with another, so a
// row is clustered once. Hence the trade-off: a late span leaves new rows unclustered for longer, and an early one is
// small for good. See docs/adr/clustering.md.

// ClusterRules determines how merges cluster a table.
type ClusterRules struct {
	Column   string         // as the topic names it; empty if the table is not clustered
	RunBytes int64          // the least size of a run
	Paused   bool           // spans are repaired, but no new ones are written
	NowMs    int64          // by the clock of the append times
	CaughtUp map[int32]bool // the partitions whose records are all in the table
}

// The newest files are clustered early once appends have paused for pauseMs, or gone on for steadyMs.
const (
	pauseMs  = int64(time.Minute / time.Millisecond)
	steadyMs = 10 * pauseMs
)

// RunBytes returns the least size of a run for a target file size. Light partitions are then not split.
func RunBytes(targetBytes int64) int64 { return max(targetBytes/lightShare/clustering.MinRuns, 4<<10) }

// isSpan reports whether a group of overlapping files has only runs of a column. With nil, any column will do.
func isSpan(group []manifest.File, by *clustering.Column) bool {
	return !slices.ContainsFunc(group, func(f manifest.File) bool {
		id := f.ClusteredBy()
		otherColumn := by != nil && id != by.ID
		return id == 0 || otherColumn
	})
}

// clusterPlanner plans the merges of one partition of a clustered table.
type clusterPlanner struct {
	*planner
	partition   int32
	all         *manifest.Files // of the table
	groups      []rewrite.Group
	recentBytes int64 // of the spans that ended within the last day
}

// planClustered is planPartition for a table that should be clustered. If the column cannot be used, the existing spans
// stay, so that a typing error does not rewrite the table.
func planClustered(p int32, data []manifest.File, all *manifest.Files, r *planner) []rewrite.Group {
	c := clusterPlanner{planner: r, partition: p, all: all}

	from, at := 0, 0 // data[from:at] are adjacent files outside spans
	for group := range manifest.Overlapping(data) {
		span := isSpan(group, r.clusterBy)
		skipped := r.Skip[group[0].Location]
		mixed := r.separates(&group[0], &data[from])
		if span || skipped || mixed {
			c.planLoose(data[from:at], true)
			from = at
		}
		if span && !skipped {
			c.planSpan(group)
		}
		at += len(group)
		if span || skipped {
			from = at
		}
	}

	c.planLoose(data[from:], false)
	return c.groups
}

// planSpan rewrites a span only if it gives wrong query results, or if an engine has deleted rows.
func (c *clusterPlanner) planSpan(runs []manifest.File) {
	if span := manifest.Extent(runs); span.MaxAppendMs > c.Cluster.NowMs-clustering.SpanMs {
		c.recentBytes += span.Bytes
	}
	needed := slices.ContainsFunc(runs, func(f manifest.File) bool {
		appliesDeletes := !c.RepairOnly && c.all.DeletedByEngine(&f)
		return appliesDeletes || c.needsRepair(&f)
	})
	if needed {
		g := rewrite.GroupOf(runs)
		g.ClusterBy = c.clusterBy
		c.groups = append(c.groups, g)
	}
}

// planLoose plans adjacent files outside spans. closed means that no later files can join them.
func (c *clusterPlanner) planLoose(files []manifest.File, closed bool) {
	if !c.maySplit(files) {
		c.planPlain(files)
		return
	}

	left := rewrite.GroupOf(files).Bytes
	g := rewrite.Group{Partition: c.partition, ClusterBy: c.clusterBy}
	for group := range manifest.Overlapping(files) {
		for _, f := range group {
			g.Add(f)
			left -= f.Bytes
		}

		// A span ends at the target size, unless the files after it would be too few for a span of their own.
		strandsRest := left > 0 && left < c.minSpanBytes()
		if g.Bytes >= max(c.TargetBytes, c.minSpanBytes()) && !strandsRest {
			c.groups = append(c.groups, g)
			g = rewrite.Group{Partition: c.partition, ClusterBy: c.clusterBy}
		}
	}

	if g.Bytes >= c.minSpanBytes() && (closed || c.due(g.Files)) {
		c.groups = append(c.groups, g)
	} else {
		c.planPlain(g.Files)
	}
}

func (r *planner) minSpanBytes() int64 { return clustering.MinRuns * r.Cluster.RunBytes }

// maySplit reports whether new spans may be written from some files now.
func (c *clusterPlanner) maySplit(files []manifest.File) bool {
	if len(files) == 0 || c.clusterBy == nil || c.Cluster.Paused {
		return false
	}
	return !slices.ContainsFunc(files, func(f manifest.File) bool {
		// An engine's change waits for a merge that is due, so that the engine's next statement does not fail.
		waits := c.RepairOnly && (!f.Own() || c.all.DeletedByEngine(&f))
		lacksColumn := c.clusterBy.Root != nil && c.columns.StaysUntyped(&f)
		return waits || lacksColumn
	})
}

// due reports whether a partition's newest files become a span although they are below the target size.
func (c *clusterPlanner) due(files []manifest.File) bool {
	if manifest.MaxOverlapping(files) > 1 || slices.ContainsFunc(files, manifest.File.IsRun) {
		return true // they need rewriting anyway
	}

	// After a bulk load, users expect clustered rows at once, so a pause in the appends makes the files due. While
	// appends go on, a span must have twice the bytes of all spans of the last day. The spans of a new topic thus grow
	// geometrically, until a steady partition gets one span a day. A pause needs only a quarter of those bytes, which
	// still keeps a partition with many pauses from getting many tiny spans.
	all := manifest.Extent(files)
	now := c.Cluster.NowMs
	paused := c.Cluster.CaughtUp[c.partition] && all.MaxAppendMs <= now-pauseMs
	steady := all.MinAppendMs <= now-steadyMs
	if paused && 4*all.Bytes >= c.recentBytes {
		return true
	}
	return steady && all.Bytes >= 2*c.recentBytes
}

func (c *clusterPlanner) planPlain(files []manifest.File) {
	c.groups = append(c.groups, planPartition(c.partition, files, c.all, c.planner)...)
}
