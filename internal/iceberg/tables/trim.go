package tables

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

const (
	// trimSuffix ends the names of the position delete files that DeleteBefore writes.
	trimSuffix = "-trim.parquet"
	// trimThreads is how many of them are written at a time.
	trimThreads = 4
)

// Own reports whether korvet wrote the file, which then deletes only superseded rows or rows below the log start.
func (d *Deletes) Own() bool { return strings.HasSuffix(d.Location, trimSuffix) || d.Superseded() }

// deletedByEngine reports whether an engine's position deletes may apply to a file.
func deletedByEngine(deletes []Deletes, f *File) bool {
	return slices.ContainsFunc(deletes, func(d Deletes) bool { return !d.Own() && d.Concerns(f) })
}

// Trimmed counts the rows of a partition's data files that DeleteBefore or compaction has deleted.
func (f *Files) Trimmed(partition int32) (rows int64) {
	for i := range f.Data[partition] {
		for _, d := range f.DeletesOf(&f.Data[partition][i]) {
			if d.Own() {
				rows += d.Rows
			}
		}
	}
	return rows
}

// LogStart returns the first offset that the table can serve of a partition with these files, or else its end.
func (s *State) LogStart(partition int32, files []File) int64 {
	start := s.Ends[partition]
	if s.Compacted() { // compaction does not move the log start
		return min(start, s.Starts[partition])
	}
	if len(files) > 0 {
		start = min(start, max(files[0].First, s.Starts[partition]))
	}
	return start
}

// SetStarts raises the stored log starts. If none rises, it returns base.
func (t *Table) SetStarts(ctx context.Context, base *State, fence int64, starts map[int32]int64) (*State, error) {
	if err := base.checkFence(fence); err != nil {
		return nil, fmt.Errorf("store log starts: %w", err)
	}
	properties := base.raised(startProperty, base.Starts, starts)
	if len(properties) == 0 {
		return base, nil
	}
	return t.SetProperties(ctx, base, properties)
}

// DeleteBefore deletes the rows of some data files that lie below their partition's start, and stores those starts. It
// commits position deletes on the newest state, and returns the state afterwards. If one of the files has left the
// table, the error is chain.ErrConflict. Files that cannot be read are skipped: their errors come with a state.
func (t *Table) DeleteBefore(
	ctx context.Context, fence int64, starts map[int32]int64, of []File, o datafile.Options,
) (*State, error) {
	s, err := t.State(ctx)
	if err != nil {
		return nil, err
	}
	files, err := t.Files(ctx, s)
	if err != nil {
		return nil, err
	}
	if s.Compacted() {
		return t.trimCompacted(ctx, files, fence, starts, of, o)
	}
	written, skipped := make([]iceberg.DataFile, len(of)), make([]error, len(of))
	var group errgroup.Group
	group.SetLimit(trimThreads)
	for i, f := range of {
		group.Go(func() error {
			if written[i], skipped[i] = t.writeTrim(ctx, s, files, &f, starts[f.Partition], o); skipped[i] != nil {
				skipped[i] = fmt.Errorf("delete rows of %s: %w", f.Location, skipped[i])
			}
			return nil
		})
	}
	_ = group.Wait() // errors are in skipped
	if written = slices.DeleteFunc(written, func(d iceberg.DataFile) bool { return d == nil }); len(written) > 0 {
		if s, err = t.commitTrims(ctx, fence, starts, written); err != nil {
			return nil, fmt.Errorf("delete rows below the log start: %w", err)
		}
	}
	return s, errors.Join(skipped...)
}

// writeTrim stores position deletes for a file's remaining rows below start. It returns nil if there are none.
func (t *Table) writeTrim(
	ctx context.Context, s *State, all *Files, f *File, start int64, o datafile.Options,
) (iceberg.DataFile, error) {
	positions := datafile.NewPositions(f.Rows)
	err := t.liveOffsets(ctx, all, f, f.First, start, func(position, _ int64) error { return positions.Add(position) })
	if err != nil || positions.Count() == 0 {
		return nil, err
	}
	name := fmt.Sprintf("%020d-%s%s", start, strings.ToLower(rand.Text()[:13]), trimSuffix)
	location := fmt.Sprintf("%s/data/partition=%d/%s", t.chain.Location, f.Partition, name)
	return t.writeDeletes(ctx, s, f, location, positions, o)
}

// liveOffsets calls do for a file's rows with offsets in [from, to) that no position delete names.
func (t *Table) liveOffsets(
	ctx context.Context, all *Files, f *File, from, to int64, do func(position, offset int64) error,
) error {
	deletes, err := t.deletedRows(ctx, all, &mergeGroup{partition: f.Partition, files: []File{*f}})
	if err != nil {
		return err
	}
	src, deleted := object{t.store, f.Location}, deletes[f.Location]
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

// commitTrims adds position delete files, provided that their data files are still in the table.
func (t *Table) commitTrims(
	ctx context.Context, fence int64, starts map[int32]int64, deletes []iceberg.DataFile,
) (after *State, err error) {
	err = t.WithLatest(ctx, func(s *State) error {
		if err := s.checkFence(fence); err != nil {
			return err
		}
		files, err := t.Files(ctx, s)
		if err != nil {
			return err
		}
		wanted := map[int32]int64{} // another partition may have been truncated meanwhile
		for _, d := range deletes {
			p, _ := d.Partition()[partitionFieldID].(int32)
			if !slices.ContainsFunc(files.Data[p], func(f File) bool { return f.Location == *d.ReferencedDataFile() }) {
				return errObsolete
			}
			wanted[p] = starts[p]
		}
		after, err = t.addDeletes(ctx, s, fence, s.raised(startProperty, s.Starts, wanted), deletes)
		return err
	})
	for _, d := range deletes {
		t.discardUnlessCommitted(ctx, []Added{{Location: d.FilePath()}}, err)
	}
	return after, err
}

func (t *Table) addDeletes(
	ctx context.Context, base *State, fence int64, properties iceberg.Properties, deletes []iceberg.DataFile,
) (*State, error) {
	tx, c, err := t.transaction(base)
	if err != nil {
		return nil, err
	}
	number := strconv.FormatInt(fence, 10)
	properties[fenceProperty] = number
	if err := tx.SetProperties(properties); err != nil {
		return nil, err
	}
	if err := tx.NewRowDelta(iceberg.Properties{fenceProperty: number}).AddDeletes(deletes...).Commit(ctx); err != nil {
		return nil, err
	}
	if _, err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	return parseState(c.done)
}
