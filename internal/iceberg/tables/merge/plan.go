package merge

import (
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

// planStep returns the groups for one commit. dueFiles counts the files of the whole plan, without its backlog.
func planStep(s *tables.State, files *manifest.Files, r *planner) (groups []rewrite.Group, dueFiles int) {
	var backlog []rewrite.Group
	if r.Erasing {
		groups = planEach(files, r, func(f manifest.File) bool {
			return f.Sequence <= r.EraseUntil && files.HasSkippedRows(&f, r.starts[f.Partition])
		})
	} else {
		part := r.Part.of(s, files)
		groups = planWithSparse(part, r)
		backlog = planBacklog(groups, part, r)
	}

	for _, g := range groups {
		dueFiles += len(g.Files)
	}

	groups = append(groups, backlog...)
	read := int64(0)
	count := 0
	for i, g := range groups {
		read += g.Bytes
		tooMuch := read > r.MaxBytes || count >= rewrite.MaxFiles
		if i > 0 && tooMuch {
			return groups[:i], dueFiles
		}
		count += len(g.Files)
	}
	return groups, dueFiles
}

// planMerge returns the groups that are worth rewriting: adjacent small files that add up to the target size, many
// small files of one size class, the newest files of a light partition, files from which engines deleted rows, files
// whose offset ranges overlap (as an engine's rewrite may leave them), and files that are outdated or need a backfill.
func planMerge(files *manifest.Files, r *planner) (groups []rewrite.Group) {
	var trims []rewrite.Group // first, because they have a deadline
	for _, p := range slices.Sorted(maps.Keys(files.Data)) {
		trim := planTrim(p, files.Data[p], r)
		if len(trim.Files) > 0 {
			if isSpan(trim.Files, r.clusterBy) {
				trim.ClusterBy = r.clusterBy
			}
			trim.HeadEnd = r.headEnd(&trim)
			trims = append(trims, trim)
		}

		plan := planPartition
		if r.Cluster.Column != "" && !r.Sparse {
			plan = planClustered
		}
		groups = append(groups, plan(p, files.Data[p][len(trim.Files):], files, r)...)
	}
	return append(trims, groups...)
}

// planEach is rewrite.GroupsWith for a table that may be clustered. A span of runs stays one.
func planEach(files *manifest.Files, r *planner, needed func(manifest.File) bool) []rewrite.Group {
	groups := rewrite.GroupsWith(files, needed)
	for i := range groups {
		if isSpan(groups[i].Files, r.clusterBy) {
			groups[i].ClusterBy = r.clusterBy
		}
	}
	return groups
}

// planTrim groups the files that begin below the log start with those that overlap them. It takes no other neighbours,
// which would be rewritten again with every later trim.
func planTrim(p int32, data []manifest.File, r *planner) (g rewrite.Group) {
	if !r.Trim[p] {
		return g
	}

	end := r.starts[p]
	for _, f := range data {
		if f.First >= end {
			break
		}
		if r.Skip[f.Location] {
			return rewrite.Group{}
		}
		g.Partition = p
		g.Add(f)
		end = max(end, f.Last+1)
	}
	return g
}

// needsRepair reports whether a file is rewritten at once. To be refilled, an engine's file waits for a merge that is
// due. Rewriting it at once would make the engine's next statement fail.
func (r *planner) needsRepair(f *manifest.File) bool {
	reconverts := f.Own() && r.reconversion.Needs(f)
	return f.Outdated() || f.NeedsBackfill(r.backfill, r.untypedUntil) || reconverts
}

// planPartition is planMerge for some adjacent files of one partition, without trims and clustering.
func planPartition(p int32, data []manifest.File, all *manifest.Files, r *planner) (groups []rewrite.Group) {
	g := rewrite.Group{Partition: p}
	must := false   // g has overlapping files, runs, deletes of engines or files to refill
	repair := false // g gives wrong query results
	end := int64(-1)

	flush := func() {
		light := r.lightTail(g.Files)
		if !must && !repair && g.Bytes < r.TargetBytes {
			skipLargerClasses(&g)
		}
		large := len(g.Files) >= 2 && g.Bytes >= r.TargetBytes
		many := len(g.Files) >= max(2, r.MinFiles)
		worthwhile := !r.RepairOnly && (must || large || many)

		if repair || worthwhile {
			groups = append(groups, g)
		} else if len(light) > 0 && !must {
			groups = append(groups, rewrite.GroupOf(light))
		} else if r.Crowded && many && !must {
			groups = append(groups, g)
		}

		g = rewrite.Group{Partition: p}
		must, repair = false, false
	}

	for _, f := range data {
		if r.Skip[f.Location] {
			flush()
			continue
		}
		overlaps := len(g.Files) > 0 && f.First <= end
		deleted := all.DeletedByEngine(&f)
		finished := !r.small(&f) && !deleted
		mixed := len(g.Files) > 0 && r.separates(&f, &g.Files[0])
		full := g.Bytes >= r.TargetBytes || len(g.Files) >= max(rewrite.MaxFiles, r.MinFiles)

		if !overlaps && (mixed || full || finished) {
			flush()
		}

		g.Add(f)
		must = must || overlaps || deleted || r.reconversion.Needs(&f) || f.IsRun()
		repair = repair || r.needsRepair(&f)
		end = max(end, f.Last)
	}

	flush()
	return groups
}

// classRatio: a file is in a larger size class than its group if it has more than four times their mean size.
const classRatio = 4

// skipLargerClasses leaves out the results of earlier merges until enough of their size have gathered. A row is then
// rewritten a logarithmic number of times, and not with every few new files.
func skipLargerClasses(g *rewrite.Group) {
	for len(g.Files) > 0 && g.Files[0].Bytes*int64(len(g.Files)) > classRatio*g.Bytes {
		g.Bytes -= g.Files[0].Bytes
		g.Files = g.Files[1:]
	}
}

// withOverlapping adds to a set of locations the files that overlap one of them.
func withOverlapping(locations map[string]bool, files *manifest.Files) map[string]bool {
	if len(locations) == 0 {
		return locations
	}

	all := maps.Clone(locations)
	for _, list := range files.Data {
		for group := range manifest.Overlapping(list) {
			if !slices.ContainsFunc(group, func(f manifest.File) bool { return locations[f.Location] }) {
				continue
			}
			for i := range group {
				all[group[i].Location] = true
			}
		}
	}
	return all
}
