package typedcolumns

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Iceberg lets a struct in a list or a map gain a field. But DuckDB 1.5 corrupts its memory when it reads a file that
// lacks such a field, so korvet replaces the column instead.

func hasEntries(c *datafile.Column) bool { return c.Kind == datafile.List || c.Kind == datafile.Map }

// addsToEntries reports whether a column that is about to change has gained a field below one of the lists or maps that
// it had before. New fields have no ids yet.
func addsToEntries(c *datafile.Column) (adds bool) {
	if c.ID == 0 {
		return false
	}
	if !hasEntries(c) {
		return slices.ContainsFunc(c.Fields, func(f datafile.Column) bool { return addsToEntries(&f) })
	}

	walkFields(c, func(f *datafile.Column) { adds = adds || f.ID == 0 })
	return adds
}

// FieldsInEntries returns the ids of the fields of the structs that are below the column's lists and maps.
func (c Column) FieldsInEntries() []int { return appendFieldsInEntries(nil, &c.Column, false) }

func appendFieldsInEntries(ids []int, c *datafile.Column, inEntry bool) []int {
	for i := range c.Fields {
		if inEntry && c.Kind == datafile.Struct {
			ids = append(ids, c.Fields[i].ID)
		}
		ids = appendFieldsInEntries(ids, &c.Fields[i], inEntry || hasEntries(c))
	}
	return ids
}
