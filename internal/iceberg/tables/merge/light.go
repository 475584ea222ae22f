package merge

import (
	"math"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
)

// A light partition gets so few records that each copy adds a tiny file, and a query spends more time opening those
// files than reading them. Merging by size class would leave a dozen files or more. Rewriting is cheap at this size, so
// a light partition is kept at two files: a large one with the old rows, and a small one that absorbs the new files.
// See docs/adr/metadata-chain.md.

const (
	// lightShare: a partition is light while its newest file is below the target size divided by this.
	lightShare = 128
	// splitRatio: a trimmed file is split if this many times the trimmed rows stay. Below that, the split saves little.
	splitRatio = 32
	// spanSplitRatio is splitRatio for the runs of a span, whose rewrite takes several passes.
	spanSplitRatio = 12
)

// small reports whether a file is worth merging with the files before it. A larger one always begins its group, so two
// files that have come out slightly below the target size are never merged with each other.
func (r *planner) small(f *manifest.File) bool { return f.Bytes < r.TargetBytes/4*3 }

// lightTail returns the files to merge among some adjacent ones, so that a light partition has at most two left, apart
// from an oldest file that is finished or left to trims. It returns none unless there are more than MaxLightFiles.
func (r *planner) lightTail(files []manifest.File) []manifest.File {
	if r.MaxLightFiles == 0 || len(files) < 2 || files[len(files)-1].Bytes >= r.TargetBytes/lightShare {
		return nil
	}
	if oldest := &files[0]; !r.small(oldest) || r.leftToTrims(oldest, &files[1]) {
		files = files[1:]
	}
	if len(files) <= max(2, r.MaxLightFiles) {
		return nil
	}

	// The choice is whether the first file, the large one, joins this merge. Leaving it out is cheap at first, but the
	// second file grows by about added rows at each merge and is rewritten each time. Those rewrites have so far cost
	// added + 2·added + ... + second, or about second²/(2·added) rows. Merging all files costs first rows, and starts
	// that series again. The cost per merge is lowest if this is done when the two costs are equal.
	first, second := float64(files[0].Rows), float64(files[1].Rows)
	added := 0.0
	for _, f := range files[2:] {
		added += float64(f.Rows)
	}
	if second*second < 2*first*added {
		return files[1:]
	}
	return files
}

// leftToTrims reports whether retention is removing rows from a file that is smaller than the next one. Trims will
// soon have removed it. If it were merged, each of them would have to rewrite the next file's rows too.
func (r *planner) leftToTrims(f, next *manifest.File) bool {
	start := r.starts[f.Partition]
	return start > 0 && f.First <= start && f.Rows < next.Rows
}

// headEnd returns the offset after which a trim starts a second file or span, or 0 for no split. A light partition's
// oldest file can hold a week, and a span holds a day, whereas a trim removes about half an hour. So the rows that
// expire next, the head, get a file of their own, and the following trims rewrite only that.
func (r *planner) headEnd(trim *rewrite.Group) int64 {
	all := manifest.Extent(trim.Files)
	start := r.starts[trim.Partition]
	gone, left := float64(start-all.First), float64(all.Last-start)

	worthwhile := len(trim.Files) == 1 && r.small(&all) && left > splitRatio*gone
	if trim.ClusterBy != nil {
		worthwhile = left > spanSplitRatio*gone
	}
	if !r.SplitHeads || !worthwhile || all.Bytes < r.TargetBytes/lightShare {
		return 0
	}

	// If each trim removes gone rows, using up a head of h rows rewrites about h²/(2·gone) rows. The next split then
	// rewrites left rows. As in lightTail, the cost is lowest if the two are equal.
	return start + int64(math.Sqrt(2*gone*left))
}
