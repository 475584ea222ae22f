package salvage

import (
	"context"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

// Recovered rows of a compacted table may have been superseded. Compaction deletes them again, but only if the key has
// a later row. It has none if an engine has deleted that row, if its tombstone has expired, or if its last record is
// lost. The key would then return with an outdated value.

// omitOutdated takes the rows of such keys out of a partition's pieces.
func (x *Salvager) omitOutdated(ctx context.Context, p *Partition) error {
	if !p.log.Compacted || p.dirtyFrom >= p.End {
		return nil
	}

	// The result holds for later attempts, because an outdated row stays outdated.
	outdated, known := x.outdated[p.Partition]
	if !known {
		var err error
		outdated, err = x.findOutdated(ctx, p)
		if err != nil {
			return err
		}
		x.outdated[p.Partition] = outdated
	}

	for i := range p.data.pieces {
		one := &p.data.pieces[i]
		within := roaring64.New()
		within.AddRange(uint64(one.From), uint64(one.To))
		within.And(outdated)
		one.omit(within)
	}
	return nil
}

// findOutdated returns the offsets of the pieces' rows whose key has its last known record in no piece.
func (x *Salvager) findOutdated(ctx context.Context, p *Partition) (*roaring64.Bitmap, error) {
	files, kept, err := x.laterRecords(ctx, p)
	if err != nil {
		return nil, err
	}

	// Records that were copied while the topic was not compacted have superseded nothing.
	if from, to := p.newest.Dirty(p.Partition); from < to {
		kept.AddRange(uint64(from), uint64(to))
	}

	rows := int64(0)
	for _, f := range files {
		rows += f.Rows
	}
	outdated := roaring64.New()
	for last := range keyindex.Shares(min(rows, p.End-p.dirtyFrom)) {
		for _, f := range files {
			err := x.table.Rows(ctx, &manifest.Files{}, []manifest.File{f}, func(row *datafile.Row) error {
				if row.Offset >= p.dirtyFrom && row.Offset < p.End {
					last.Put(row.Key, row.Offset)
				}
				return nil
			})
			if err != nil && !manifest.IsDamage(err) {
				return nil, err
			}
		}

		for _, one := range p.data.pieces {
			err := x.table.Rows(ctx, one.of, one.files, func(row *datafile.Row) error {
				if offset := last.Get(row.Key); offset > row.Offset && !kept.Contains(uint64(offset)) {
					outdated.Add(uint64(row.Offset))
				}
				return nil
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return outdated, nil
}

// laterRecords returns the known files with records that may supersede recovered rows, and the offsets of those records
// that the repaired table keeps.
func (x *Salvager) laterRecords(ctx context.Context, p *Partition) ([]manifest.File, *roaring64.Bitmap, error) {
	files := maps.Clone(p.seen)
	kept := roaring64.New()
	for _, one := range slices.Concat(p.data.pieces, p.tombstones.pieces) {
		if one.To <= p.dirtyFrom {
			continue
		}
		live, err := x.liveOffsets(ctx, &one)
		if err != nil {
			return nil, nil, err
		}

		kept.Or(live)
		for _, f := range one.files {
			files[f.Location] = f
		}
	}

	maps.DeleteFunc(files, func(_ string, f manifest.File) bool { return f.Last < p.dirtyFrom || f.First >= p.End })
	return slices.Collect(maps.Values(files)), kept, nil
}
