package merge

import (
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

// planStep returns the groups for one commit, most urgent first. dueFiles counts the files of the whole plan without its
// backlog, which tells the caller whether another step should follow at once.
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

	// A step is bounded, because retention cannot run meanwhile and a conflict discards all of its work. It takes the
	// first group whatever its size, or a large group would never be rewritten.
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

// planMerge returns the trims of all partitions, followed by their other groups. See the package comment.
func planMerge(files *manifest.Files, r *planner) (groups []rewrite.Group) {
	// Trims come first, because they have a deadline. An expired row that is still in its file after upkeep's
	// expiryGrace gets a position delete, which some engines cannot read.
	var trims []rewrite.Group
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

// planEach returns a group for each needed file, together with the files that overlap it. If these are the runs of a
// clustered span (see clusters.go), they are written as runs again, so that the rewrite does not undo the clustering.
func planEach(files *manifest.Files, r *planner, needed func(manifest.File) bool) []rewrite.Group {
	groups := rewrite.GroupsWith(files, needed)
	for i := range groups {
		if isSpan(groups[i].Files, r.clusterBy) {
			groups[i].ClusterBy = r.clusterBy
		}
	}
	return groups
}

// planTrim groups a partition's files that begin below the table's start with those that overlap them. The rewrite
// leaves out the rows below the start. It takes no other neighbours, since the start keeps moving, and they would be
// rewritten again with every later trim.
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

// needsRepair reports whether a file gives wrong query results, and is therefore rewritten without waiting for a merge
// to be due. An engine's file that only needs a Reconversion does wait: the engine may still be working on the table,
// and its next statement would fail if the file were replaced.
func (r *planner) needsRepair(f *manifest.File) bool {
	reconverts := f.Own() && r.reconversion.Needs(f)
	return f.Outdated() || f.NeedsBackfill(r.backfill, r.untypedUntil) || reconverts
}

// planPartition chooses among adjacent files of one partition, without trims and clustering. It walks them in offset
// order and collects a candidate group, until the next file cannot join. It then decides whether the candidate is worth
// its rewrite, and begins the next one.
func planPartition(p int32, data []manifest.File, all *manifest.Files, r *planner) (groups []rewrite.Group) {
	g := rewrite.Group{Partition: p}
	untidy := false // g is rewritten at the next due merge, whatever its size
	repair := false // g gives wrong query results
	end := int64(-1)

	flush := func() {
		light := r.lightTail(g.Files)

		// For their size alone, files are merged in two cases. Either they fill a file of the target size, which is
		// never merged again. Or there are MinFiles of similar size, so that the rewrite removes many files for each
		// byte that it writes.
		if !untidy && !repair && g.Bytes < r.TargetBytes {
			skipLargerClasses(&g)
		}
		large := len(g.Files) >= 2 && g.Bytes >= r.TargetBytes
		many := len(g.Files) >= max(2, r.MinFiles)
		worthwhile := !r.RepairOnly && (untidy || large || many)

		// Light partitions and crowded tables do not wait for a due merge, because each copy adds a file to them. An
		// untidy group does wait, since an engine may still be changing its files.
		switch {
		case repair || worthwhile:
			groups = append(groups, g)
		case untidy:
		case len(light) > 0:
			groups = append(groups, rewrite.GroupOf(light))
		case r.Crowded && many:
			groups = append(groups, g)
		}

		g = rewrite.Group{Partition: p}
		untidy, repair = false, false
	}

	for _, f := range data {
		if r.Skip[f.Location] {
			flush()
			continue
		}

		// A file begins a new candidate if it is large enough already, if it must stay apart from the earlier files,
		// or if those are enough for one rewrite. An overlapping file always joins, because the new file would
		// otherwise overlap it too.
		overlaps := len(g.Files) > 0 && f.First <= end
		deleted := all.DeletedByEngine(&f)
		finished := !r.small(&f) && !deleted
		mixed := len(g.Files) > 0 && r.separates(&f, &g.Files[0])
		full := g.Bytes >= r.TargetBytes || len(g.Files) >= max(rewrite.MaxFiles, r.MinFiles)

		if !overlaps && (mixed || full || finished) {
			flush()
		}

		// Overlaps come from an engine's rewrite, and runs from a clustering that has been turned off. Both make a
		// consumer read several files at once, and position deletes slow down every query.
		g.Add(f)
		untidy = untidy || overlaps || deleted || r.reconversion.Needs(&f) || f.IsRun()
		repair = repair || r.needsRepair(&f)
		end = max(end, f.Last)
	}

	flush()
	return groups
}

// classRatio: a file is in a larger size class than its group if it has more than four times their mean size.
const classRatio = 4

// skipLargerClasses removes a group's oldest files while they are far larger than its mean. Those are the results of
// earlier merges, and wait until MinFiles of their own size have gathered. As in size-tiered compaction, a row is then
// rewritten a logarithmic number of times, and not with every few new files.
//
// For example, of one 16 MB file and sixteen 1 MB files, only the sixteen are merged.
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
