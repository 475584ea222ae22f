package tables

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/objstore"
)

// deletedRows reads the deleted positions of a group's files, by file location.
func (fr *fileReader) deletedRows(ctx context.Context, files *Files, g *mergeGroup) (rowSets, error) {
	deleted := rowSets{}
	for i := range files.Deletes {
		d := &files.Deletes[i]
		of := map[string]*datafile.Positions{}
		for _, f := range g.files {
			if !d.Concerns(&f) {
				continue
			}
			if deleted[f.Location] == nil {
				deleted[f.Location] = datafile.NewPositions(f.Rows)
			}
			of[objstore.Plain(f.Location)] = deleted[f.Location]
		}
		if len(of) == 0 {
			continue
		}
		err := datafile.ReadDeletes(ctx, fr.object(d.Location), d.Bytes, func(file string) *datafile.Positions {
			return of[objstore.Plain(file)]
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Location, err)
		}
	}
	return deleted, nil
}

// deleted returns the rows of a data file that some delete files list. The caller must not modify them.
func (fr *fileReader) deleted(
	ctx context.Context, index keyindex.Table, f *File, deletes []*Deletes,
) (all *datafile.Positions, err error) {
	for _, d := range deletes {
		positions, err := index.Deleted(d.Location, f.Location, func() (*datafile.Positions, error) {
			g := &mergeGroup{partition: f.Partition, files: []File{*f}}
			deleted, err := fr.deletedRows(ctx, &Files{Deletes: []Deletes{*d}}, g)
			return deleted[f.Location], err
		})
		if err != nil {
			return nil, err
		}
		all = all.With(positions)
	}
	return all, nil
}

// eachOffset calls do for a file's rows with offsets in [from, to), including deleted ones.
func (fr *fileReader) eachOffset(
	ctx context.Context, f *File, from, to int64, do func(position, offset int64) error,
) error {
	src := fr.object(f.Location)
	d, err := datafile.Open(ctx, src, f.Bytes)
	if err == nil {
		err = d.EachOffset(ctx, src, from, to, do)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.Location, err)
	}
	return nil
}

// liveOffsets calls do for a file's rows with offsets in [from, to) that no position delete names.
func (fr *fileReader) liveOffsets(
	ctx context.Context, all *Files, f *File, from, to int64, do func(position, offset int64) error,
) error {
	deletes, err := fr.deletedRows(ctx, all, &mergeGroup{partition: f.Partition, files: []File{*f}})
	if err != nil {
		return err
	}
	src := fr.object(f.Location)
	deleted := deletes[f.Location]
	d, err := datafile.Open(ctx, src, f.Bytes)
	if err != nil {
		return err
	}
	return d.EachOffset(ctx, src, from, to, func(position, offset int64) error {
		if deleted.Has(position) {
			return nil
		}
		return do(position, offset)
	})
}
