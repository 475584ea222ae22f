package tables

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/jsoncolumns"
)

// DropBefore removes the data files that lie wholly below their partition's start, stores the starts, and returns the
// removed files. It touches only metadata, in one snapshot. With nothing to drop it returns base. The files stay in the
// object store until Reclaim finds that no snapshot refers to them.
func (t *Table) DropBefore(
	ctx context.Context, base *State, fence int64, starts map[int32]int64,
) (*State, []File, error) {
	if err := base.checkFence(fence); err != nil {
		return nil, nil, fmt.Errorf("drop files from table: %w", err)
	}
	files, err := t.Files(ctx, base)
	if err != nil {
		return nil, nil, fmt.Errorf("drop files from table: %w", err)
	}
	removed, left := files.split(func(f *File) bool {
		start, known := starts[f.Partition]
		return known && f.Last < start
	})
	if len(removed) == 0 {
		return base, nil, nil
	}
	change := replacement{
		operation: table.OpDelete, fence: fence, remove: entriesOf(removed), deletes: files.unusedDeletes(left),
	}
	change.properties = base.raised(startProperty, base.Starts, starts)
	s, err := t.replace(ctx, base, &change)
	if err != nil {
		return nil, nil, fmt.Errorf("drop files from table: %w", err)
	}
	return s, removed, nil
}

// split divides the data files into those to remove and the rest.
func (f *Files) split(remove func(*File) bool) (removed []File, left map[int32][]File) {
	left = map[int32][]File{}
	for p, list := range f.Data {
		for i := range list {
			if remove(&list[i]) {
				removed = append(removed, list[i])
			} else {
				left[p] = append(left[p], list[i])
			}
		}
	}
	return removed, left
}

// unusedDeletes returns the position delete files that apply to none of the given data files.
func (f *Files) unusedDeletes(data map[int32][]File) (list []iceberg.DataFile) {
	for i := range f.Deletes {
		d := &f.Deletes[i]
		if !slices.ContainsFunc(data[d.Partition], func(f File) bool { return d.Concerns(&f) }) {
			list = append(list, d.entry)
		}
	}
	return list
}

func entriesOf(files []File) []iceberg.DataFile {
	list := make([]iceberg.DataFile, len(files))
	for i, f := range files {
		list[i] = f.entry
	}
	return list
}

// replacement is a change to the table's files, committed as one snapshot.
type replacement struct {
	operation   table.Operation
	fence       int64
	remove, add []iceberg.DataFile          // data files
	deletes     []iceberg.DataFile          // position delete files to remove
	properties  iceberg.Properties          // table properties to set; may be nil
	columns     []jsoncolumns.Column        // the new typed columns; nil keeps the schema
	check       func(context.Context) error // optional: runs just before the commit, and an error aborts it
}

func (t *Table) replace(ctx context.Context, base *State, r *replacement) (*State, error) {
	tx, c, err := t.transactionWith(base, r.columns)
	if err != nil {
		return nil, err
	}
	c.operation, c.check = r.operation, r.check
	fenced := iceberg.Properties{fenceProperty: strconv.FormatInt(r.fence, 10)}
	properties := maps.Clone(fenced)
	maps.Copy(properties, r.properties)
	if err := tx.SetProperties(properties); err != nil {
		return nil, err
	}
	if len(r.remove)+len(r.add)+len(r.deletes) == 0 {
		if _, err := tx.Commit(ctx); err != nil {
			return nil, err
		}
		return parseState(c.done)
	}
	if err := tx.ReplaceFiles(ctx, r.remove, r.add, r.deletes, fenced, table.WithoutAutoNameMapping()); err != nil {
		return nil, err
	}
	if _, err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	return parseState(c.done)
}
