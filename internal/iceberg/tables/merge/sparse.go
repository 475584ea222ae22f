package merge

import (
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

// Bloated reports whether dead rows gather faster than maintenance removes them: they take over two fifths of the data
// files' size, and more than an eighth of a file of the target size.
func Bloated(files *manifest.Files, targetBytes int64) bool {
	var dead, total int64
	for file := range files.All() {
		dead += int64(float64(file.Bytes) * float64(files.DeadRows(file)) / float64(max(1, file.Rows)))
		total += file.Bytes
	}
	return 5*dead > 2*total && dead > targetBytes/8
}

// planWithSparse is planMerge for a table that may be compacted. There, each update leaves a dead row: one that a
// position delete hides. A file with many of them is sparse (see manifest.Sparse). Sparse files come first, because
// dead rows gather as fast as updates arrive. They are merged only with each other, since their neighbours may be far
// larger.
func planWithSparse(files *manifest.Files, r *planner) (groups []rewrite.Group) {
	if !r.Sparse {
		return planMerge(files, r)
	}

	rest := *r
	rest.Skip = map[string]bool{}
	maps.Copy(rest.Skip, r.Skip)
	for _, p := range slices.Sorted(maps.Keys(files.Data)) {
		for _, g := range planSparse(files, p, r) {
			groups = append(groups, g)
			for _, f := range g.Files {
				rest.Skip[f.Location] = true
			}
		}
	}

	return append(groups, planMerge(files, &rest)...)
}

// planSparse groups a partition's adjacent sparse files up to the target size. Files without live rows form a group of
// their own, which needs no reading.
func planSparse(files *manifest.Files, p int32, r *planner) (groups []rewrite.Group) {
	empty := rewrite.Group{Partition: p}
	g := rewrite.Group{Partition: p}
	liveBytes := int64(0) // of g
	flush := func() {
		if len(g.Files) > 0 {
			groups = append(groups, g)
		}
		g = rewrite.Group{Partition: p}
		liveBytes = 0
	}

	for _, f := range files.Data[p] {
		dead := files.DeadRows(&f)
		live := int64(float64(f.Bytes) * float64(f.Rows-dead) / float64(max(1, f.Rows)))
		switch {
		case r.Skip[f.Location] || !manifest.Sparse(dead, f.Rows):
			flush()
		case dead == f.Rows:
			empty.Files = append(empty.Files, f)
		default:
			mixed := len(g.Files) > 0 && r.columns.StaysUntyped(&f) != r.columns.StaysUntyped(&g.Files[0])
			if mixed || liveBytes+live > r.TargetBytes || g.Bytes >= r.MaxBytes || len(g.Files) >= rewrite.MaxFiles {
				flush()
			}
			g.Add(f)
			liveBytes += live
		}
	}

	flush()
	if len(empty.Files) > 0 {
		return append([]rewrite.Group{empty}, groups...)
	}
	return groups
}
