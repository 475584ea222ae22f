package splitkeys

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
)

// MayShareKeys reports whether some records need to be compared with those of the table.
func (x *Index) MayShareKeys(keys *Keys) bool { return x.mayShareKeys(keys.placement) }

func (x *Index) mayShareKeys(p placement) bool {
	for _, known := range x.files {
		if known.compared && known.placement.mayShareKeys(p) {
			return true
		}
	}
	return false
}

// Compare compares records that the table lacks with those of the version of the last Update, and returns the table's
// rows and tombstones that become outdated. The index then depends on those records, so this is for a Clone.
func (x *Index) Compare(ctx context.Context, v *Version, keys *Keys) (scan.RowSets, error) {
	rivals, err := x.findRivals(ctx, v, v.files(), keys)
	if err != nil {
		return nil, err
	}
	return x.settle(keys, rivals)
}

// rivals is the records of one file that have a key of another partition, and are not outdated.
type rivals struct {
	file
	matches
	times []Times
}

// findRivals searches the files that are compared already. It returns only those with rivals.
func (x *Index) findRivals(ctx context.Context, v *Version, files []file, keys *Keys) ([]rivals, error) {
	found := make([]rivals, len(files))
	searches, ctx := errgroup.WithContext(ctx)
	searches.SetLimit(scan.SearchThreads)
	for i, f := range files {
		known := x.files[f.Location]
		if !known.compared || !known.placement.mayShareKeys(keys.placement) {
			continue
		}

		searches.Go(func() error {
			m, err := v.match(ctx, f, known.outdated, &keys.set)
			if err != nil {
				return err
			}
			times, err := v.times(ctx, f, m.positions)
			found[i] = rivals{f, m, times}
			return err
		})
	}
	if err := searches.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(r rivals) bool { return len(r.positions) == 0 }), nil
}

// settle makes the earlier record of each pair outdated, and returns those among the rivals.
func (x *Index) settle(keys *Keys, all []rivals) (scan.RowSets, error) {
	outdated := scan.RowSets{}
	for _, r := range all {
		for i, position := range r.positions {
			if !keys.supersedes(r.numbers[i], r.times[i].in(r.Partition)) {
				continue
			}
			if err := outdated.Add(r.File, position); err != nil {
				return nil, err
			}
		}
	}

	x.addOutdated(outdated)
	return outdated, nil
}
