package splitkeys

import (
	"context"

	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
)

// CountReturning counts the rows that are outdated in one version, and are the latest of their keys in another. Rows are
// identified by their offsets, so the versions may have them in different files.
func CountReturning(ctx context.Context, before, after *Version) (rows int64, _ error) {
	wereOutdated, err := outdatedOffsets(ctx, before)
	if err != nil || len(wereOutdated) == 0 {
		return 0, err
	}

	var x Index
	if err := x.Update(ctx, after); err != nil {
		return 0, err
	}
	for _, f := range after.files() {
		candidates := wereOutdated[f.Partition]
		if f.tombstones || candidates == nil {
			continue
		}
		absent, err := after.absent(ctx, f)
		if err != nil {
			return 0, err
		}

		hidden := absent.With(x.files[f.Location].outdated)
		err = after.Scanner.EachOffset(ctx, f.File, f.First, f.Last+1, func(position, offset int64) error {
			if candidates.Contains(uint64(offset)) && !hidden.Has(position) {
				rows++
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return rows, nil
}

// outdatedOffsets returns the offsets of a version's outdated rows.
func outdatedOffsets(ctx context.Context, v *Version) (scan.OffsetSets, error) {
	var x Index
	if err := x.Update(ctx, v); err != nil {
		return nil, err
	}

	offsets := scan.OffsetSets{}
	for _, f := range v.files() {
		if f.tombstones {
			continue
		}
		if err := v.Scanner.AddOffsets(ctx, offsets, f.File, x.files[f.Location].outdated); err != nil {
			return nil, err
		}
	}
	return offsets, nil
}
