package inspect

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Column is a column of a table's current schema.
type Column struct {
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Type     string `json:"type"`
	FullType string `json:"full_type,omitempty"` // of a nested typed column, with its fields
	Field    string `json:"field,omitempty"`     // the field that fills a typed column
	Source   string `json:"source,omitempty"`    // of a typed column: value, key, or a change event's row or operation
	Role     string `json:"role,omitempty"`      // of a typed column: primary, variant, pending, retired, empty or expected
	Declared bool   `json:"declared,omitempty"`
	// FromSchema is set if the column is filled from records that are decoded with a schema.
	FromSchema bool `json:"from_schema,omitempty"`
}

// Backfill counts the data files that maintenance still has to rewrite before all queries are complete.
type Backfill struct {
	Files int   `json:"files"`
	Rows  int64 `json:"rows"`
	Bytes int64 `json:"bytes"`
}

// Names returns the names of the table's fixed columns.
func (t *Table) Names() datafile.Names {
	if t.files == nil {
		return datafile.Names{}
	}
	return t.found.State.Names()
}

// Columns lists the table's columns in the schema's order.
func (t *Table) Columns() []Column {
	list := []Column{}
	if t.files == nil {
		return list
	}
	typed := map[int]Column{}
	for _, c := range t.found.State.Columns(typedcolumns.Limits{}).Columns() {
		typed[c.ID] = Column{
			Field: c.Field, Source: c.Source.String(), Role: c.Role.String(), Declared: c.Declared(),
			FromSchema: c.FromSchema(),
		}
	}
	for _, f := range t.found.State.Schema().Fields() {
		c := typed[f.ID]
		if source, expected := typedcolumns.ExpectedFrom(f); expected {
			c = Column{Source: source.String(), Role: "expected", FromSchema: true}
		}
		c.ID, c.Name = f.ID, f.Name
		c.Type = f.Type.Type()
		if full := typedcolumns.TypeName(f.Type); c.Role != "" && full != c.Type {
			c.FullType = full
		}
		list = append(list, c)
	}
	return list
}

// Backfill counts the files that remain to be rewritten.
func (t *Table) Backfill() (b Backfill) {
	if t.files == nil {
		return b
	}
	columns := t.found.State.Columns(typedcolumns.Limits{}).Columns()
	untypedUntil := t.found.State.UntypedUntil()
	reconversion := merge.ReconversionOf(t.found.State)
	for _, list := range t.files.Data {
		for _, f := range list {
			if f.Outdated() || f.NeedsBackfill(columns, untypedUntil) || reconversion.Needs(&f) {
				b.Files++
				b.Rows += f.Rows
				b.Bytes += f.Bytes
			}
		}
	}
	return b
}
