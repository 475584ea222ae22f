package caveats

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	maxShapes       = 32
	maxLiteralBytes = 100
	// someDefault stands in a cure for a default that has no short literal.
	someDefault = "<the default>"
)

// defaultSurvey finds the columns whose field has a default in the schema of some records, and is missing from the
// schema of others. It takes the schemas from the records, because Connect's envelope is in no registry, and a registered
// version may never have been used. A nil survey finds nothing.
type defaultSurvey struct {
	table    *table
	shredder *typedcolumns.Shredder
	shapes   []typedcolumns.Shape // the distinct ones, in the order in which they were last seen
}

// newDefaultSurvey returns nil unless a column from a schema has nulls.
func newDefaultSurvey(t *table) *defaultSurvey {
	if t.Schemas == nil {
		return nil
	}

	for _, f := range t.spread(sampledFiles) {
		nulls := f.Entry.NullValueCounts()
		mayLack := func(c typedcolumns.Column) bool {
			return c.FromSchema() && (c.Kind.Nested() || !f.Counts(c.ID) || nulls[c.ID] > 0)
		}
		if slices.ContainsFunc(t.columns, mayLack) {
			return &defaultSurvey{table: t, shredder: typedcolumns.NewShredder(t.columns)}
		}
	}
	return nil
}

func (s *defaultSurvey) add(ctx context.Context, row *datafile.Row) error {
	if s == nil {
		return nil
	}
	if _, _, err := s.shredder.Split(ctx, s.table.Schemas, &row.Record); err != nil {
		return err
	}

	shape, hasSchema := s.shredder.Shape()
	if !hasSchema {
		return nil
	}
	s.shapes = slices.DeleteFunc(s.shapes, func(other typedcolumns.Shape) bool { return sameColumns(shape, other) })
	if len(s.shapes) < maxShapes {
		s.shapes = append(s.shapes, shape)
	}
	return nil
}

func sameColumns(a, b typedcolumns.Shape) bool {
	return a.Record == b.Record && maps.EqualFunc(a.Fields, b.Fields, func(_, _ decode.Field) bool { return true })
}

func (s *defaultSurvey) result() map[int]string {
	if s == nil {
		return nil
	}

	found := map[int]string{}
	for _, c := range s.table.columns {
		for _, shape := range s.shapes {
			field, has := shape.Fields[c.ID]
			if !has || !s.hasVersionWithout(shape, c.ID) {
				continue
			}
			if value, stated := field.Default(); stated {
				found[c.ID] = literal(c, value)
			}
		}
	}
	return found
}

// hasVersionWithout reports whether records have another version of a shape's schema, which lacks a column's field.
func (s *defaultSurvey) hasVersionWithout(shape typedcolumns.Shape, id int) bool {
	return slices.ContainsFunc(s.shapes, func(other typedcolumns.Shape) bool {
		_, has := other.Fields[id]
		return !has && isVersionOf(other, shape)
	})
}

// isVersionOf tells an earlier version of a schema from another of the topic's record types, to which the schema's
// defaults do not apply. Only Avro names its records, so most of the earlier fields must remain too.
func isVersionOf(earlier, later typedcolumns.Shape) bool {
	kept := 0
	for id := range earlier.Fields {
		if _, has := later.Fields[id]; has {
			kept++
		}
	}
	return earlier.Record == later.Record && 2*kept > len(earlier.Fields)
}

// literal returns a default as a constant that DuckDB converts to its column's type.
func literal(c typedcolumns.Column, value decode.Value) string {
	cell, _ := value.Text(nil)
	text := string(cell.Bytes)
	retyped := c.Declared() && c.Kind != value.Type.Kind
	if !cell.Valid || retyped || !convertsFromText(value) || len(text) > maxLiteralBytes {
		return someDefault
	}

	switch c.Kind {
	case datafile.Bool, datafile.Int, datafile.Long, datafile.Float, datafile.Double, datafile.Decimal:
		return text
	case datafile.Binary:
		return "from_base64(" + sqltext.Literal(text) + ")"
	}
	return sqltext.Literal(text)
}

// convertsFromText reports whether a value is primitive, empty, or a list of primitives. The JSON of other values is
// not reliably DuckDB's text for their type.
func convertsFromText(value decode.Value) bool {
	switch t := value.Type; t.Kind {
	case datafile.Struct:
		return false
	case datafile.Map:
		return len(value.Cell.Items) == 0
	case datafile.List:
		return len(value.Cell.Items) == 0 || !t.Fields[0].Type.Kind.Nested()
	}
	return true
}

func defaultNotice(c typedcolumns.Column, literal string) notices.Notice {
	return notices.Notice{
		Reason: notices.MissingDefault, Column: c.Name, Warning: true,
		Message: fmt.Sprintf("the column %s is null in rows whose schema lacks the field, although another version gives it a default", c.Name),
		Fix:     fmt.Sprintf("write coalesce(%s, %s), which also replaces any real nulls", sqltext.Name(c.Name), literal),
	}
}
