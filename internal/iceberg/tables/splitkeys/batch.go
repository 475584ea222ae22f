package splitkeys

import (
	"context"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
)

// batch collects the keys of one partition's new files, so that one search of the other partitions serves many files.
type batch struct {
	index     *Index
	version   *Version
	files     []file // of all partitions; a row in keys names its file by its place here
	partition int32

	keys     *Keys // their times are read only once some have rivals
	complete []int // the files whose last keys are among those
}

func newBatch(x *Index, v *Version, files []file, partition int32) *batch {
	return &batch{index: x, version: v, files: files, partition: partition, keys: NewKeys(partition, len(v.Starts))}
}

// compareNewFiles compares the partition's files that are not compared yet with those that are.
func (b *batch) compareNewFiles(ctx context.Context) error {
	for i, f := range b.files {
		if f.Partition != b.partition {
			continue
		}
		known := b.index.files[f.Location]
		if known.compared {
			continue
		}

		if b.index.mayShareKeys(known.placement) {
			if err := b.addFile(ctx, i); err != nil {
				return err
			}
		}
		b.complete = append(b.complete, i)
	}
	return b.flush(ctx)
}

func (b *batch) addFile(ctx context.Context, number int) error {
	f := b.files[number]
	outdated := b.index.files[f.Location].outdated // from an attempt that has failed

	return b.version.eachKey(ctx, f, func(position int64, key []byte) error {
		if outdated.Has(position) {
			return nil
		}

		// A repair can leave a row in two files. Each copy needs its own result.
		if b.keys.Bytes() >= b.version.KeyBytes || b.keys.Has(key) {
			if err := b.flush(ctx); err != nil {
				return err
			}
		}
		b.keys.Put(key, keyindex.Row{File: uint32(number), Position: uint32(position)}, Times{})
		return nil
	})
}

// flush compares the collected keys, and empties the batch.
func (b *batch) flush(ctx context.Context) error {
	if b.keys.Len() > 0 {
		if err := b.compare(ctx); err != nil {
			return err
		}
	}

	for _, number := range b.complete {
		location := b.files[number].Location
		known := b.index.files[location]
		known.compared = true
		b.index.files[location] = known
	}
	b.complete = nil
	b.keys = NewKeys(b.partition, len(b.version.Starts))
	return nil
}

func (b *batch) compare(ctx context.Context) error {
	rivals, err := b.index.findRivals(ctx, b.version, b.files, b.keys)
	if err != nil || len(rivals) == 0 {
		return err
	}
	if err := b.readTimes(ctx); err != nil {
		return err
	}
	if _, err := b.index.settle(b.keys, rivals); err != nil {
		return err
	}

	outdated := scan.RowSets{}
	for number, isOutdated := range b.keys.outdated {
		if !isOutdated {
			continue
		}
		_, row := b.keys.set.At(number)
		if err := outdated.Add(b.files[row.File].File, int64(row.Position)); err != nil {
			return err
		}
	}
	b.index.addOutdated(outdated)
	return nil
}

// readTimes completes the keys, which are in the order of their files and positions.
func (b *batch) readTimes(ctx context.Context) error {
	positions := make([][]int64, len(b.files))
	for number := range b.keys.Len() {
		_, row := b.keys.set.At(number)
		positions[row.File] = append(positions[row.File], int64(row.Position))
	}

	b.keys.times = b.keys.times[:0]
	for i, f := range b.files {
		times, err := b.version.times(ctx, f, positions[i])
		if err != nil {
			return err
		}
		b.keys.times = append(b.keys.times, times...)
	}
	return nil
}
