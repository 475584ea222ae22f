package salvage

import (
	"context"
	"fmt"
	"math"
	"path"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/objstore"
)

// An earlier version, an unlisted file and Redis may each have rows that an engine has deleted since. So the positions
// in the engines' delete files are turned into offsets, which are then left out of every source.

// engineFile is a Parquet file in the data folder that korvet did not write.
type engineFile struct {
	// deletes has the deleted positions by the name of their data file, which a move of the table does not change. It
	// is nil for a data file or a damaged one.
	deletes scan.RowSets
	listed  bool // by the newest version
}

// keepDeleted finds the offsets that engines have deleted, in the partitions to which they could return.
func (x *Salvager) keepDeleted(ctx context.Context, s *Salvage) error {
	lostCommits := s.lostCommits()
	var exposed []*Partition
	for _, p := range s.all {
		changed := p.newest != nil && p.newest.MayHaveChangedSince(0)
		if lostCommits || (changed && p.needed()) {
			exposed = append(exposed, p)
		}
	}
	if len(exposed) == 0 {
		return nil
	}

	files, err := x.engineFiles(ctx, s)
	if err != nil {
		return err
	}

	// An engine can also delete rows by writing their file again. Only the lost commit says which file that replaced.
	unexplained := slices.ContainsFunc(files, func(f engineFile) bool { return f.deletes == nil && !f.listed })
	for _, p := range exposed {
		p.Undeletes = p.Undeletes || (lostCommits && unexplained && (p.needed() || s.skipsVersions))
		if err := p.findDeleted(ctx, x, files, lostCommits); err != nil {
			return err
		}
	}
	return nil
}

// lostCommits reports whether the table is known to have had versions after the newest readable one.
func (s *Salvage) lostCommits() bool {
	return s.skipsVersions || slices.ContainsFunc(s.all, func(p *Partition) bool { return p.wanted > p.tableEnd() })
}

// engineFiles reads the files that engines have written to the data folder.
func (x *Salvager) engineFiles(ctx context.Context, s *Salvage) (files []engineFile, _ error) {
	var objects []objstore.Object
	err := x.table.Chain.Store.List(ctx, x.table.Chain.Location+"/data/", func(o objstore.Object) error {
		own := (&manifest.File{Location: o.Location}).Own() || (&manifest.Deletes{Location: o.Location}).Own()
		if !own && path.Ext(o.Location) == ".parquet" {
			objects = append(objects, o)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	listed := map[string]bool{}
	if s.newest != nil {
		for location := range s.newest.Files.Locations() {
			listed[path.Base(location)] = true
		}
	}
	for _, o := range objects {
		deletes, known := x.deletes[o.Location]
		if !known {
			deletes, err = x.readDeletes(ctx, o)
			if err != nil && !manifest.IsDamage(err) {
				return nil, fmt.Errorf("read %s: %w", o.Location, err)
			}
			x.deletes[o.Location] = deletes
		}
		files = append(files, engineFile{deletes, listed[path.Base(o.Location)]})
	}
	return files, nil
}

func (x *Salvager) readDeletes(ctx context.Context, o objstore.Object) (scan.RowSets, error) {
	src := x.table.Scanner.Source(o.Location)
	isDeletes, err := datafile.IsDeletes(ctx, src, o.Size)
	if err != nil || !isDeletes {
		return nil, err
	}

	deletes := scan.RowSets{}
	err = datafile.ReadDeletes(ctx, src, o.Size, func(location string) *datafile.Positions {
		name := path.Base(location)
		if deletes[name] == nil {
			deletes[name] = datafile.NewPositions(math.MaxUint32)
		}
		return deletes[name]
	})
	if err != nil {
		return nil, err
	}
	return deletes, nil
}

// findDeleted sets the partition's deleted offsets, and keeps Redis from being their source.
func (p *Partition) findDeleted(ctx context.Context, x *Salvager, files []engineFile, lostCommits bool) error {
	if len(files) == 0 {
		return nil
	}
	targets, err := p.filesByName(ctx, x)
	if err != nil {
		return err
	}

	// The newest version knows all deletes of its files. Any other is from a statement that failed.
	settled := map[string]bool{}
	if !lostCommits {
		for _, f := range p.source.Files.Data[p.Partition] {
			settled[path.Base(f.Location)] = true
		}
	}

	for _, f := range files {
		for name, positions := range f.deletes {
			target, known := targets[name]
			if !known || (settled[name] && !f.listed) {
				continue
			}
			if err := p.addDeleted(ctx, x, &target, positions); err != nil {
				return err
			}
		}
	}

	// Neither the table nor Redis knows of a copy of later offsets, so the log may have other records there.
	if !p.deleted.IsEmpty() {
		p.deleted.RemoveRange(uint64(p.wanted), p.deleted.Maximum()+1)
	}
	if !p.deleted.IsEmpty() {
		p.erased = max(p.erased, int64(p.deleted.Maximum())+1)
		p.log.LocalStart = max(p.log.LocalStart, p.erased)
	}
	return nil
}

// filesByName returns the partition's files, intact or not, whose offsets are those of the log.
func (p *Partition) filesByName(ctx context.Context, x *Salvager) (map[string]manifest.File, error) {
	byName := map[string]manifest.File{}
	if !p.wasTruncated() {
		unlisted, err := x.unlistedFiles(ctx, p.Partition)
		if err != nil {
			return nil, err
		}
		for _, f := range unlisted {
			byName[path.Base(f.Location)] = f
		}
	}

	for location, f := range p.seen {
		byName[path.Base(location)] = f
	}
	return byName, nil
}

// addDeleted adds the offsets of some rows of a file. If the file is lost and had gaps, they stay unknown.
func (p *Partition) addDeleted(ctx context.Context, x *Salvager, f *manifest.File, rows *datafile.Positions) error {
	consecutive := f.Own() && !f.IsRun() && f.Rows == f.Last-f.First+1
	if consecutive {
		for position := range rows.All {
			if position < f.Rows {
				p.deleted.Add(uint64(f.First + position))
			}
		}
		return nil
	}

	err := x.table.Scanner.AddOffsets(ctx, scan.OffsetSets{p.Partition: p.deleted}, f, rows)
	if manifest.IsDamage(err) {
		p.Undeletes = true
		return nil
	}
	return err
}

// omitDeleted takes the deleted offsets out of the pieces that have rows for them.
func (p *Partition) omitDeleted(ctx context.Context, x *Salvager) error {
	for i := range p.data.pieces {
		one := &p.data.pieces[i]
		if (&scan.Offsets{Set: p.deleted}).Next(one.From) >= one.To {
			continue
		}

		live, err := x.liveOffsets(ctx, one)
		if err != nil {
			return err
		}
		returning := roaring64.And(live, p.deleted)
		if returning.IsEmpty() {
			continue
		}

		one.omit(returning)
		p.KeptDeleted += int64(returning.GetCardinality())
		p.damaged = p.damaged.With(one.Range)
	}
	return nil
}

// liveOffsets returns the offsets of a piece's rows. The caller must not modify them.
func (x *Salvager) liveOffsets(ctx context.Context, one *piece) (*roaring64.Bitmap, error) {
	key := one.key()
	if live, known := x.live[key]; known {
		return live, nil
	}

	live := roaring64.New()
	for i := range one.files {
		err := x.table.Scanner.LiveOffsets(ctx, one.of, &one.files[i], one.From, one.To, func(_, offset int64) error {
			if !one.omits(offset) {
				live.Add(uint64(offset))
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", one.files[i].Location, err)
		}
	}
	x.live[key] = live
	return live, nil
}
