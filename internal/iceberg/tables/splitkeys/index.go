package splitkeys

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/record/epoch"
)

// Index knows the outdated records in the files of one table. It only saves work: the zero value can replace it at any
// time. A call that fails can be repeated, and keeps its progress. It is not safe for concurrent use.
type Index struct {
	basis basis
	files map[string]finding // by location
}

// finding is what is known about a file.
type finding struct {
	placement placement
	compared  bool                // with all other files that are
	outdated  *datafile.Positions // is replaced and never modified, so that clones can share it
}

// basis is the version of the table that the findings belong to.
type basis struct {
	sequence int64
	starts   []int64
	ends     map[int32]int64
	epochs   map[int32]epoch.History
}

// Update finds the outdated records of a version. It reads only the files that are new since the last one.
func (x *Index) Update(ctx context.Context, v *Version) error {
	files := v.files()
	x.moveTo(v, files)
	if err := x.forgetDeleted(ctx, v, files); err != nil {
		return err
	}
	if err := x.findPlacements(ctx, v, files); err != nil {
		return err
	}

	for partition := range v.Starts {
		b := newBatch(x, v, files, int32(partition))
		if err := b.compareNewFiles(ctx); err != nil {
			return err
		}
	}
	return nil
}

// moveTo keeps the findings that also hold for another version.
func (x *Index) moveTo(v *Version, files []file) {
	s := v.State
	before := x.files
	if len(v.Starts) != len(x.basis.starts) || x.basis.isRewound(s) {
		before = nil
	}
	mayHaveLostRecords := !slices.Equal(v.Starts, x.basis.starts) || !onlyOwnSnapshots(s, x.basis.sequence)

	x.files = make(map[string]finding, len(files))
	for _, f := range files {
		known, isKnown := before[f.Location]
		if mayHaveLostRecords && known.outdated.Count() > 0 {
			known = finding{placement: known.placement}
		}
		if isKnown {
			x.files[f.Location] = known
		}
	}
	x.basis = basis{s.Metadata().LastSequenceNumber(), v.Starts, s.Ends, s.Epochs}
}

// isRewound reports whether a state lacks some of the offsets, or has other records there.
func (b *basis) isRewound(s *tables.State) bool {
	for p, end := range b.ends {
		if epoch.Fork(b.epochs[p], end, s.Epochs[p], s.Ends[p]) < end {
			return true
		}
	}
	return false
}

// onlyOwnSnapshots reports whether a state proves that no engine has committed after a sequence number.
func onlyOwnSnapshots(s *tables.State, after int64) bool {
	own := int64(0)
	for _, snapshot := range s.Snapshots() {
		if snapshot.Sequence > after && snapshot.Own {
			own++
		}
	}
	return own == s.Metadata().LastSequenceNumber()-after
}

// forgetDeleted removes the outdated rows that the table has deleted since. Engines would subtract a row from their
// counts twice if a view hid it too.
func (x *Index) forgetDeleted(ctx context.Context, v *Version, files []file) error {
	for _, f := range files {
		known := x.files[f.Location]
		if known.outdated.Count() == 0 {
			continue
		}

		absent, err := v.absent(ctx, f)
		if err != nil {
			return err
		}
		known.outdated = known.outdated.Without(absent)
		x.files[f.Location] = known
	}
	return nil
}

// findPlacements reads the keys of the unknown files.
func (x *Index) findPlacements(ctx context.Context, v *Version, files []file) error {
	found := make([]*placement, len(files))
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(scan.SearchThreads)
	for i, f := range files {
		if _, isKnown := x.files[f.Location]; isKnown {
			continue
		}
		readers.Go(func() error {
			p := &placement{partition: f.Partition, partitions: len(v.Starts)}
			err := v.eachKey(ctx, f, func(_ int64, key []byte) error {
				p.add(key)
				return nil
			})
			if err == nil {
				found[i] = p
			}
			return err
		})
	}
	err := readers.Wait()

	for i, p := range found {
		if p != nil {
			x.files[files[i].Location] = finding{placement: *p}
		}
	}
	return err
}

// addOutdated adds some rows, by their files' locations.
func (x *Index) addOutdated(rows scan.RowSets) {
	for location, positions := range rows {
		known := x.files[location]
		known.outdated = known.outdated.With(positions)
		x.files[location] = known
	}
}

// Outdated returns the outdated rows and tombstones. The caller must not modify them.
func (x *Index) Outdated() scan.RowSets {
	rows := scan.RowSets{}
	for location, known := range x.files {
		if known.outdated.Count() > 0 {
			rows[location] = known.outdated
		}
	}
	return rows
}

// Clone returns an index that changes independently.
func (x *Index) Clone() *Index { return &Index{basis: x.basis, files: maps.Clone(x.files)} }

// Weight estimates the index's memory in bytes.
func (x *Index) Weight() int64 {
	const perFile, perPartition = 256, 128
	weight := int64(perFile*len(x.files) + perPartition*len(x.basis.starts))
	for _, known := range x.files {
		weight += known.outdated.Weight()
	}
	return weight
}
