package splitkeys

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
)

// Version is the records of one version of a table. No partition may have two records of a key from its start on.
type Version struct {
	State   *tables.State
	Listing tables.Listing
	// Starts has an entry for each of the topic's partitions: the offset below which records do not count.
	Starts []int64

	Scanner  scan.Scanner
	Cache    keyindex.Table
	KeyBytes int64 // bounds the keys that are compared at a time
}

// file is a data file or a hidden file of tombstones.
type file struct {
	*manifest.File
	deletes    []*manifest.Deletes
	tombstones bool
}

// files returns the files that have records which count, by partition.
func (v *Version) files() (all []file) {
	for partition, start := range v.Starts {
		for _, list := range []*manifest.Files{v.Listing.Files, v.Listing.Hidden.Tombstones} {
			for i := range list.Data[int32(partition)] {
				if f := &list.Data[int32(partition)][i]; f.Last >= start {
					all = append(all, file{f, list.DeletesOf(f), list != v.Listing.Files})
				}
			}
		}
	}
	return all
}

// absent returns the rows of a file that are deleted, or below the start.
func (v *Version) absent(ctx context.Context, f file) (*datafile.Positions, error) {
	deleted, err := v.Scanner.Deleted(ctx, v.Cache, f.File, f.deletes)
	start := v.Starts[f.Partition]
	if err != nil || f.First >= start {
		return deleted, err
	}

	trimmed := datafile.NewPositions(f.Rows)
	add := func(position, _ int64) error { return trimmed.Add(position) }
	err = v.Scanner.EachOffset(ctx, f.File, f.First, start, add)
	return deleted.With(trimmed), err
}

// eachKey calls do with the keys of a file's records, until it fails.
func (v *Version) eachKey(ctx context.Context, f file, do func(position int64, key []byte) error) error {
	absent, err := v.absent(ctx, f)
	if err != nil {
		return err
	}

	source := v.Scanner.Source(f.Location)
	data, err := datafile.Open(ctx, source, f.Bytes)
	if err != nil {
		return fmt.Errorf("%s: %w", f.Location, err)
	}

	var failed error
	err = data.EachKey(ctx, source, func(position int64, key []byte) {
		if failed == nil && key != nil && !absent.Has(position) {
			failed = do(position, key)
		}
	})
	if failed == nil && err != nil {
		return fmt.Errorf("%s: %w", f.Location, err)
	}
	return failed
}

// times returns the times of a file's rows at some ascending positions.
func (v *Version) times(ctx context.Context, f file, positions []int64) ([]Times, error) {
	if len(positions) == 0 {
		return nil, nil
	}

	source := v.Scanner.Source(f.Location)
	data, err := datafile.Open(ctx, source, f.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Location, err)
	}
	places, err := data.PlacesAt(ctx, source, positions)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Location, err)
	}

	times := make([]Times, len(places))
	for i, p := range places {
		times[i] = Times{p.AppendMs, p.Timestamp}
	}
	return times, nil
}

// matches is the records of one file whose keys are in a set.
type matches struct {
	positions []int64 // ascending
	numbers   []int   // of their keys in the set
}

// match searches a file for some keys. It passes over the ignored rows.
func (v *Version) match(ctx context.Context, f file, ignored *datafile.Positions, keys *keyindex.Set) (m matches, _ error) {
	absent, err := v.absent(ctx, f)
	if err != nil {
		return m, err
	}

	searched := keyindex.File{
		Location: f.Location, Bytes: f.Bytes, Source: v.Scanner.Source(f.Location), Deleted: absent.With(ignored),
	}
	err = v.Cache.Match(ctx, searched, keys, func(position int64, number int) {
		m.positions = append(m.positions, position)
		m.numbers = append(m.numbers, number)
	})
	if err != nil {
		return m, fmt.Errorf("%s: %w", f.Location, err)
	}
	return m, nil
}
