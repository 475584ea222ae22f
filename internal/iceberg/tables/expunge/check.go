package expunge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
)

// This file finds what an erasure has left in the store.

// OldestKept returns the version in which an erasure cut the history. Its files were not deleted, even if the table has
// dropped them since. The result is nil once maintenance has removed that version or its files.
func (x Steps) OldestKept(ctx context.Context, current *tables.State, e *Erasure) (*tables.State, error) {
	v, err := x.Table.Chain.At(ctx, e.CutVersion)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the table as the erasure left it: %w", err)
	}

	kept, err := tables.ParseState(v)
	if err != nil {
		return nil, err
	}
	if current.HistoryStart() > kept.HistoryStart() { // A low disk has made the table give up its history again.
		return nil, nil
	}
	return kept, nil
}

// EachDeletion calls each with the data files from which an engine's snapshot has deleted rows, by partition. It begins
// with the newest snapshot, and omits those whose parent has expired.
func (x Steps) EachDeletion(ctx context.Context, s *tables.State, each func(map[int32][]manifest.File) error) error {
	for _, n := range slices.Backward(s.Snapshots()) {
		if n.Own || n.Operation == string(table.OpReplace) {
			continue
		}

		before, err := x.Table.Manifests.Files(ctx, s.Metadata().SnapshotByID(n.Parent))
		if err != nil {
			return err
		}
		after, err := x.Table.Manifests.Files(ctx, s.Metadata().SnapshotByID(n.ID))
		if err != nil {
			return err
		}

		files := filesWithFewerRows(before, after)
		if len(files) == 0 {
			continue
		}
		if err := each(files); err != nil {
			return err
		}
	}
	return nil
}

// filesWithFewerRows returns the data files that a snapshot has removed, or for which it has added a delete file.
func filesWithFewerRows(before, after *manifest.Files) map[int32][]manifest.File {
	was, is := before.Locations(), after.Locations()
	files := map[int32][]manifest.File{}
	for p, list := range before.Data {
		for _, f := range list {
			newDeletes := slices.ContainsFunc(after.DeletesOf(&f), func(d *manifest.Deletes) bool {
				return !was[d.Location]
			})
			if newDeletes || !is[f.Location] {
				files[p] = append(files[p], f)
			}
		}
	}
	return files
}

// ErasureCut is an erasure's CutMs, with what shows whether the table has lost rows since.
type ErasureCut struct {
	Ms         int64 `json:"at"`
	DoneMs     int64 `json:"done"`       // its files were deleted by then, on the store's clock
	Removals   int64 `json:"removals"`   // the erasure's Removals
	Tombstones int   `json:"tombstones"` // the number of tombstone files
}

// removals returns a number that rises whenever rows may be removed without an engine: by a trim, by retention, or by a
// later record with their key. logEnds may be nil.
func removals(s *tables.State, logEnds map[int32]int64) (sum int64) {
	for _, start := range s.Starts {
		sum += start
	}
	if !s.Compacted() {
		return sum
	}

	for _, end := range s.Ends {
		sum += end
	}
	for p, end := range logEnds {
		sum += max(0, end-s.Ends[p])
	}
	return sum
}

// ErasedObjects returns the period of the objects that may have held erased rows, and updates the erasure's FirstCut.
// The erasure must be done in the state.
//
// Every erasure replaces objects, so in a versioned bucket it leaves old versions from before its own cut. A repeated
// one would never find the bucket clean, unless it keeps the first one's period. That holds until more rows are
// removed.
func (x Steps) ErasedObjects(ctx context.Context, s *tables.State, e *Erasure) (objstore.Period, error) {
	if len(e.Refs) > 0 { // their files have outlasted the erasure
		e.FirstCut = ErasureCut{}
		return objstore.Period{WrittenBefore: time.UnixMilli(e.CutMs)}, nil
	}

	hidden, err := x.Table.Hidden(ctx, s)
	if err != nil {
		return objstore.Period{}, err
	}

	// Tombstones expire without raising the removals, so their files are counted too.
	tombstones := len(hidden.Tombstones.List())
	first := &e.FirstCut
	holds := first.Ms != 0 && first.Removals == removals(s, nil) && first.Tombstones == tombstones
	if !holds {
		done, err := writtenAt(ctx, x.Table, s)
		if err != nil {
			return objstore.Period{}, err
		}
		done = done.Add(storeClockStep)
		*first = ErasureCut{Ms: e.CutMs, DoneMs: done.UnixMilli(), Removals: e.Removals, Tombstones: tombstones}
	}
	return objstore.Period{WrittenBefore: time.UnixMilli(first.Ms), DeletedBy: time.UnixMilli(first.DoneMs)}, nil
}

// earlierRefs returns the sorted names of the tags and branches that are not at the current snapshot.
func earlierRefs(s *tables.State) (names []string) {
	for name, ref := range s.Metadata().Refs() {
		if ref.SnapshotID != s.Snapshot() {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return names
}

// ColumnsNamed returns the sorted names of the fields, in any of the table's schemas, whose name or comment matches.
// The comment has the original of a name that had to be changed.
func ColumnsNamed(s *tables.State, matches func(string) bool) (names []string, _ error) {
	for _, schema := range s.Metadata().Schemas() {
		fields, err := iceberg.IndexByID(schema)
		if err != nil {
			return nil, fmt.Errorf("read the table's columns: %w", err)
		}
		for _, field := range fields {
			if matches(field.Name) || matches(field.Doc) {
				names = append(names, field.Name)
			}
		}
	}

	slices.Sort(names)
	return slices.Compact(names), nil
}
