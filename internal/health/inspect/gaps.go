package inspect

import (
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// ColumnGaps names the typed columns that do not fit a topic's format.
type ColumnGaps struct {
	Incomplete []string // some files lack their values until they are backfilled
	Leftover   []string // the format would not add them
	// Abandoned means that the newest records do not fill the leftover columns, so they have changed too.
	Abandoned bool
}

// ColumnGaps compares the table's columns and files with its topic's format.
func (t *Table) ColumnGaps(format typedcolumns.Format) (gaps ColumnGaps) {
	if t.files == nil {
		return gaps
	}
	_, incomplete := tables.LacksValues(t.files, t.found.State, format)

	var leftover []int
	for _, c := range t.found.State.Columns(typedcolumns.Limits{}).Columns() {
		if incomplete[c.ID] {
			gaps.Incomplete = append(gaps.Incomplete, c.Name)
		}
		if c.Role == typedcolumns.Primary && format.Omits(c) {
			gaps.Leftover = append(gaps.Leftover, c.Name)
			leftover = append(leftover, c.ID)
		}
	}

	newest := t.newestOwnFile()
	if newest == nil || len(leftover) == 0 || len(incomplete) > 0 {
		return gaps
	}

	// A merge may have joined the records from before and after a change of format, so one column must be filled by all
	// of them. Without a format, the records need have no field in common.
	needed := newest.Values(datafile.ValueID)
	if format.RawValues {
		needed = min(needed, 1)
	}
	gaps.Abandoned = !slices.ContainsFunc(leftover, func(id int) bool { return newest.Values(id) >= needed })
	return gaps
}

// IdleDeclarations returns the declared names with dots that give no value its type, although the table has rows.
func (t *Table) IdleDeclarations(declarations []topicconfig.Declaration) []string {
	if t.files == nil || t.files.DataFiles() == 0 {
		return nil
	}

	columns := tables.TypedColumns(t.found.State.Metadata())
	hasOwnColumn := func(name string) bool {
		return slices.ContainsFunc(columns, func(c typedcolumns.Column) bool {
			hasValues := func(f *manifest.File) bool { return f.Values(c.ID) > 0 }
			return c.Field == name && (c.IsPending() || t.files.Any(hasValues))
		})
	}
	return slices.DeleteFunc(typedcolumns.Unapplied(columns, declarations), hasOwnColumn)
}

// newestOwnFile returns the newest of korvet's files that end a partition, or nil.
func (t *Table) newestOwnFile() (newest *manifest.File) {
	for _, files := range t.files.Data {
		if len(files) == 0 {
			continue
		}
		last := &files[len(files)-1]
		if last.Own() && (newest == nil || last.MaxAppendMs > newest.MaxAppendMs) {
			newest = last
		}
	}
	return newest
}
