package caveats

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// table is a copied or live table as one query sees it.
type table struct {
	*tables.Table
	topic   string
	columns []typedcolumns.Column // the primary ones
	files   []file                // those that korvet wrote, oldest first
	listed  *manifest.Files
	view    *overlay.Difference
	facts   notices.Table
}

// file is a data file of the table, or of a live table's tail.
type file struct {
	*manifest.File
	runs []overlay.Run // nil unless it belongs to the tail
}

func newTable(stored *tables.Table, s *tables.State, files *manifest.Files, view *overlay.Difference) *table {
	t := &table{Table: stored, topic: s.Property(tables.TopicProperty), listed: files, view: view}
	for _, c := range view.Columns {
		if c.Role == typedcolumns.Primary {
			t.columns = append(t.columns, c)
		}
	}

	for f := range files.All() {
		if f.Own() && !view.Removes(f) {
			t.files = append(t.files, file{File: f})
		}
	}
	slices.SortStableFunc(t.files, func(a, b file) int { return cmp.Compare(a.MinAppendMs, b.MinAppendMs) })
	for _, added := range view.Added {
		t.files = append(t.files, file{added.File, added.Runs})
	}
	return t
}

// basisAt describes the table, whose schema has an id.
func (t *table) basisAt(schema int) basis {
	b := basis{schema: schema}
	for _, f := range t.files {
		b.rows += f.Rows
	}
	for _, c := range t.columns {
		if mayHoldTimes(c) && t.newestWith(c) >= 0 {
			b.filled++
		}
	}
	return b
}

// newestWith returns the index of the newest file that has a column, or -1.
func (t *table) newestWith(c typedcolumns.Column) int {
	for i, f := range slices.Backward(t.files) {
		if f.has(c) {
			return i
		}
	}
	return -1
}

// has reports whether the file has a column. Manifests count only the primitive fields within a nested one.
func (f file) has(c typedcolumns.Column) bool {
	leaf := &c.Column
	for len(leaf.Fields) > 0 {
		leaf = &leaf.Fields[0]
	}
	return f.Counts(leaf.ID)
}

// spread returns up to n of the files, evenly spaced and with the oldest and the newest.
func (t *table) spread(n int) (list []file) {
	if len(t.files) <= n {
		return t.files
	}
	for i := range n {
		list = append(list, t.files[i*(len(t.files)-1)/(n-1)])
	}
	return list
}
