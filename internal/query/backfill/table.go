// Package backfill lets korvet's own SQL answer rightly from a table that awaits a backfill.
//
// While the long column price becomes a double, old files have only price, and new ones also price_pending_double. 12.5
// is only in the second. A query must therefore not read price as the catalog has it:
//
//   - Under the table's own name, DuckDB gets guarded metadata. price keeps its name there, but any use of it fails.
//   - A view then takes the table's place, in which price is the pending column, or else the old one converted. If that
//     would not give the values of the backfill, the view's column raises an error instead.
//
// The guard alone makes a result right, so a query that passes the view by gets an error, and no wrong result. See
// docs/adr/live-tables.md.
package backfill

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
)

// Table is one version of a table that awaits a backfill.
type Table struct {
	loaded *catalogrelay.Table
	fields []field
}

// field is a field of the records whose column lacks values.
type field struct {
	name    string
	columns []typedcolumns.Column // that have its values, newest first
	// converts means that the columns together have all of its values. The first then has the new type.
	converts bool
	// keepsJSON means that the last column has all of its values as JSON text, which queries read until the backfill ends.
	keepsJSON bool
}

// shown returns the column whose type queries see.
func (f *field) shown() typedcolumns.Column {
	if f.keepsJSON {
		return f.columns[len(f.columns)-1]
	}
	return f.columns[0]
}

// Parse takes the catalog's response to the loading of a table. It returns nil if the table awaits no backfill.
func Parse(response []byte) (*Table, error) {
	if !bytes.Contains(response, []byte(notices.BackfillProperty)) { // saves decoding the response of most tables
		return nil, nil
	}

	loaded, err := catalogrelay.ParseTable(response)
	if err != nil {
		return nil, err
	}
	property, awaits := loaded.Properties[notices.BackfillProperty]
	if !awaits {
		return nil, nil
	}

	var incomplete []int
	if err := json.Unmarshal([]byte(property), &incomplete); err != nil {
		return nil, fmt.Errorf("decode %s: %w", notices.BackfillProperty, err)
	}
	t := &Table{loaded, lackingFields(typedcolumns.NewSet(loaded.Schema, 0, typedcolumns.Limits{}), incomplete)}
	if len(t.fields) == 0 {
		return nil, nil
	}
	return t, nil
}

// lackingFields returns the fields that have a pending column, or a column with one of the incomplete ids.
func lackingFields(set *typedcolumns.Set, incomplete []int) (fields []field) {
	isIncomplete := func(c typedcolumns.Column) bool { return slices.Contains(incomplete, c.ID) }
	for _, r := range set.Replacements() {
		isComplete := !slices.ContainsFunc(r.Earlier, isIncomplete)
		fields = append(fields, field{
			name: r.Name, columns: slices.Insert(r.Earlier, 0, r.Pending),
			converts: r.Converts && isComplete, keepsJSON: r.KeepsJSON && isComplete,
		})
	}

	for _, c := range set.Columns() {
		isReplaced := slices.ContainsFunc(fields, func(f field) bool { return f.name == c.Name })
		if isIncomplete(c) && !isReplaced {
			fields = append(fields, field{name: c.Name, columns: []typedcolumns.Column{c}})
		}
	}
	return fields
}

// fieldOf returns the field whose values a column has, or nil if the column lacks none.
func (t *Table) fieldOf(id int) *field {
	for i := range t.fields {
		if slices.ContainsFunc(t.fields[i].columns, func(c typedcolumns.Column) bool { return c.ID == id }) {
			return &t.fields[i]
		}
	}
	return nil
}

// eachColumn visits the columns that queries see, in order. f is nil for a column that lacks no values. A field that
// does lack some takes the place of its oldest column.
func (t *Table) eachColumn(visit func(c iceberg.NestedField, f *field)) {
	for _, c := range t.loaded.Schema.Fields() {
		f := t.fieldOf(c.ID)
		if f == nil || f.columns[len(f.columns)-1].ID == c.ID {
			visit(c, f)
		}
	}
}

// Fields returns the columns of the table's view.
func (t *Table) Fields() (fields []iceberg.NestedField) {
	t.eachColumn(func(c iceberg.NestedField, f *field) {
		if f != nil {
			c.Name, c.Type = f.name, f.shown().Type()
		}
		fields = append(fields, c)
	})
	return fields
}

// GuardedResponse returns the catalog's response, such that every use of a column that lacks values fails.
func (t *Table) GuardedResponse() ([]byte, error) {
	return t.loaded.Guarded(t.Fields(), t.Guarded(), awaits)
}

// Guarded lists the columns that the guarded metadata refuses.
func (t *Table) Guarded() (names []string) {
	for _, f := range t.fields {
		if !f.keepsJSON {
			names = append(names, f.name)
		}
	}
	return names
}

// Unreadable lists the columns that the view refuses too.
func (t *Table) Unreadable() (names []string) {
	for _, f := range t.fields {
		if !f.converts && !f.keepsJSON {
			names = append(names, f.name)
		}
	}
	return names
}

// awaits is in each error about a column that cannot be read yet.
const awaits = "awaits a backfill"

// IsRefusal reports whether an error of DuckDB comes from a column that is guarded, or that a view refuses.
func IsRefusal(message string) bool { return strings.Contains(message, awaits) }

// Explain says why some columns cannot be read, and what to do.
func (t *Table) Explain(columns ...string) string {
	return fmt.Sprintf("the table of %s %s of %s: leave that out of the query, or try again when 'korvet tables describe "+
		"%[1]s' shows no files to backfill", t.loaded.Topic, awaits, strings.Join(columns, ", "))
}
