package compact

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/splitkeys"
)

// minRenewalMs is the least time until the tombstones that hide rows are examined again, which takes a commit.
const minRenewalMs = 10 * 60 * 1000

// SplitKeyRules determines which tombstones still hide a row of another partition. The zero value finds none.
type SplitKeyRules struct {
	// UncopiedMs has an entry for each of the topic's partitions: a time at or before the append of its oldest uncopied
	// record, or math.MaxInt64 if it has none.
	UncopiedMs []int64
	Index      *splitkeys.Index // is kept between calls
	Cache      keyindex.Table
	KeyBytes   int64 // bounds the keys that are compared at a time
}

// planOutlived lets the outlived tombstones expire, except those that hide a row. It reports whether there are such.
// Their files get another retention, and lose their other tombstones.
func (r *HiddenRules) planOutlived(
	ctx context.Context, t *tables.Table, s *tables.State, v tables.Listing, plan *hiddenPlan, e *commit.Edits,
) (keptAny bool, _ error) {
	split := &r.SplitKeys
	if len(split.UncopiedMs) < 2 {
		plan.expired = append(plan.expired, plan.outlived...)
		return false, nil
	}

	files := slices.DeleteFunc(plan.outlived, func(f manifest.File) bool { return !split.canJudge(s, &f) })
	if len(files) == 0 {
		return false, nil
	}
	version := &splitkeys.Version{State: s, Listing: v, Scanner: t.Scanner, Cache: split.Cache, KeyBytes: split.KeyBytes}
	for p := range split.UncopiedMs {
		version.Starts = append(version.Starts, s.Starts[int32(p)])
	}
	if err := split.Index.Update(ctx, version); err != nil {
		return false, err
	}

	for _, f := range files {
		needed, err := split.Index.NeededTombstones(ctx, version, &f)
		if err != nil {
			return false, err
		}
		if needed.Count() == 0 {
			plan.expired = append(plan.expired, f)
			continue
		}

		e.Tombstones.Dead[f.Location] = needed.Complement()
		e.Retained[f.Location] = r.Logs[f.Partition].NowMs + max(0, minRenewalMs-r.TombstoneMs)
		keptAny = true
	}
	return keptAny, nil
}

// canJudge reports whether the table has every row that a file's tombstones could hide, and no superseded rows.
func (r *SplitKeyRules) canJudge(s *tables.State, f *manifest.File) bool {
	for p, uncopiedMs := range r.UncopiedMs {
		from, to := s.Dirty(int32(p))
		lacksEarlierRecords := int32(p) != f.Partition && uncopiedMs <= f.MaxAppendMs
		if from < to || lacksEarlierRecords {
			return false
		}
	}
	return int(f.Partition) < len(r.UncopiedMs)
}
