package notices

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// field is a column or a field nested in it. The zero value stands for the columns that a file's tally does not name.
type field struct {
	column *typedcolumns.Column
	part   *datafile.Column // the column itself, or the nested field
	name   string           // of the column in queries
	path   string           // from there, as in .element.price
}

// fieldsByID returns the fields whose counts describe what queries read, and the zero field under the id 0.
func (t *Table) fieldsByID() map[int]field {
	fields := map[int]field{0: {}}
	for i := range t.Columns {
		c := &t.Columns[i]
		if !t.isRead(c) {
			continue
		}

		name := t.nameOf(c)
		c.Visit(func(part *datafile.Column, path string) { fields[part.ID] = field{c, part, name, path} })
	}
	return fields
}

// nameOf returns the name under which queries read a column. A pending one has that of the column which it replaces.
func (t *Table) nameOf(c *typedcolumns.Column) string {
	return cmp.Or(find(t.Columns, c.Source, c.Field, typedcolumns.Primary), c).Name
}

// isRead reports whether queries get a column's cells. While a backfill replaces a column, they read the earlier ones only
// if those convert to the new type, and otherwise wait for it.
func (t *Table) isRead(c *typedcolumns.Column) bool {
	isOfField := func(r typedcolumns.Replacement) bool {
		return r.Pending.Source == c.Source && r.Pending.Field == c.Field
	}
	i := slices.IndexFunc(t.Replacements, isOfField)
	if i < 0 || c.IsPending() {
		return c.Role != typedcolumns.Retired
	}

	r := t.Replacements[i]
	return r.Converts && slices.ContainsFunc(r.Earlier, func(earlier typedcolumns.Column) bool { return earlier.ID == c.ID })
}

func (f field) isDeclared() bool { return f.column != nil && f.column.Declares(f.part.ID) }

// declarable returns the name under which a topic's settings can list the field, or "".
func (f field) declarable() string {
	if f.column == nil || !Declarable(*f.column) || !listable(f.column.Field+f.path) {
		return ""
	}
	return f.column.Field + f.path
}

// FieldIDs returns the ids under which files count the misfits of a notice.
func (t *Table) FieldIDs(n Notice) (ids []int) {
	for id, f := range t.fieldsByID() {
		if f.name == n.Column && f.path == n.Path {
			ids = append(ids, id)
		}
	}
	return ids
}
