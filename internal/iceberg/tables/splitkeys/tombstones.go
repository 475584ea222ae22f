package splitkeys

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

// NeededTombstones returns the records of a hidden file whose keys have an outdated row, which could return without
// them. v is the version of the last Update.
func (x *Index) NeededTombstones(ctx context.Context, v *Version, of *manifest.File) (*datafile.Positions, error) {
	withOutdatedRows := slices.DeleteFunc(v.files(), func(f file) bool {
		return f.tombstones || f.Partition == of.Partition || x.files[f.Location].outdated.Count() == 0
	})
	if len(withOutdatedRows) == 0 {
		return nil, nil
	}

	needed := datafile.NewPositions(of.Rows)
	keys := &keyindex.Set{}
	tombstones := file{of, v.Listing.Hidden.Tombstones.DeletesOf(of), true}
	err := v.eachKey(ctx, tombstones, func(position int64, key []byte) error {
		keys.Put(key, keyindex.Row{Position: uint32(position)})
		if keys.Bytes() < v.KeyBytes {
			return nil
		}

		full := keys
		keys = &keyindex.Set{}
		return x.addNeeded(ctx, v, withOutdatedRows, full, needed)
	})
	if err != nil {
		return nil, err
	}
	return needed, x.addNeeded(ctx, v, withOutdatedRows, keys, needed)
}

// addNeeded adds the positions of the keys that have an outdated row in one of the files.
func (x *Index) addNeeded(
	ctx context.Context, v *Version, files []file, keys *keyindex.Set, needed *datafile.Positions,
) error {
	for _, f := range files {
		found, err := v.match(ctx, f, x.files[f.Location].outdated.Complement(), keys)
		if err != nil {
			return err
		}

		for _, number := range found.numbers {
			_, row := keys.At(number)
			if err := needed.Add(int64(row.Position)); err != nil {
				return err
			}
		}
	}
	return nil
}
