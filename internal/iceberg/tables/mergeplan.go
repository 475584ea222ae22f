package tables

import "slices"

// What is merged is decided here, from a list of files: nothing in this file asks the store.

// mergeGroup is files of one partition that become one, or several of about the target's size, in offset order.
type mergeGroup struct {
	partition int32
	files     []File
	bytes     int64
	until     int64 // offset of the first row that is left out; 0: none is
}

// classRatio: a file is in a larger size class than its group if it has more than four times their mean size.
const classRatio = 4

// skipLargerClasses leaves out the results of earlier merges until enough of their size have gathered. A row is then
// rewritten a logarithmic number of times, and not with every few new files.
func (g *mergeGroup) skipLargerClasses() {
	for len(g.files) > 0 && g.files[0].Bytes*int64(len(g.files)) > classRatio*g.bytes {
		g.files, g.bytes = g.files[1:], g.bytes-g.files[0].Bytes
	}
}

// planMerge lists what is worth rewriting: adjacent small files that fill a file of the target's size, or many of one size class; files of
// which rows were deleted; files that have offsets between those of others, as an engine's rewrite may leave them; files that
// are outdated or need a backfill.
func planMerge(files *Files, r *MergeRules) (groups []mergeGroup) {
	partitions := make([]int32, 0, len(files.Data))
	for p := range files.Data {
		partitions = append(partitions, p)
	}
	slices.Sort(partitions)
	for _, p := range partitions {
		groups = append(groups, planPartition(p, files, r)...)
	}
	return groups
}

func planPartition(p int32, files *Files, r *MergeRules) (groups []mergeGroup) {
	var g mergeGroup
	must, repair, end := false, false, int64(-1)
	flush := func() {
		if !must && !repair && g.bytes < r.TargetBytes {
			g.skipLargerClasses()
		}
		worthwhile := must || len(g.files) >= 2 && g.bytes >= r.TargetBytes || len(g.files) >= max(2, r.MinFiles)
		if repair || worthwhile && !r.RepairOnly {
			groups = append(groups, g)
		}
		g, must, repair = mergeGroup{partition: p}, false, false
	}
	g.partition = p
	for _, f := range files.Data[p] {
		if r.Skip[f.Location] {
			flush()
			continue
		}
		among := len(g.files) > 0 && f.First <= end
		deleted := slices.ContainsFunc(files.Deletes, func(d Deletes) bool { return d.Concerns(&f) })
		small := f.Bytes < r.TargetBytes/4*3
		mixed := len(g.files) > 0 && r.columns.staysUntyped(&f) != r.columns.staysUntyped(&g.files[0])
		if !among && (mixed || g.bytes >= r.TargetBytes || len(g.files) >= max(maxMergeFiles, r.MinFiles) || !small && !deleted) {
			flush()
		}
		g.files, g.bytes = append(g.files, f), g.bytes+f.Bytes
		must = must || among || deleted
		repair = repair || f.Outdated() || f.NeedsBackfill(r.backfill, r.untypedUntil)
		end = max(end, f.Last)
	}
	flush()
	return groups
}
