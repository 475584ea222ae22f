package typedcolumns

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/schema"
)

// An expected column lets queries run before a topic's first record. It is what a record of the subject's latest
// version would add. The first record may have another version, so a Set ignores expected columns, no file has them,
// and the real columns of their source replace them.

const expectedComment = "expected: "

// ExpectedFrom returns the source of an expected column. It returns false for any other.
func ExpectedFrom(f iceberg.NestedField) (Source, bool) {
	rest, expected := strings.CutPrefix(f.Doc, expectedComment)
	source, _ := cutAny(rest, sourceComments)
	return Source(source), expected
}

func isExpected(f iceberg.NestedField) bool {
	_, expected := ExpectedFrom(f)
	return expected
}

// HasExpected reports whether a table's schema has expected columns.
func HasExpected(table *iceberg.Schema) bool { return slices.ContainsFunc(table.Fields(), isExpected) }

func splitExpected(fields []iceberg.NestedField) (others, expected []iceberg.NestedField) {
	for _, f := range fields {
		if isExpected(f) {
			expected = append(expected, f)
		} else {
			others = append(others, f)
		}
	}
	return others, expected
}

// fromRecords reports whether records have added any of a source's columns.
func fromRecords(columns []Column, source Source) bool {
	return slices.ContainsFunc(columns, func(c Column) bool { return c.Source == source && !c.Declared() })
}

// withoutReplaced returns a copy of a table's fields without the expected columns that real ones replace.
func withoutReplaced(fields []iceberg.NestedField, columns []Column) []iceberg.NestedField {
	return slices.DeleteFunc(slices.Clone(fields), func(f iceberg.NestedField) bool {
		source, expected := ExpectedFrom(f)
		hasItsName := func(c Column) bool { return strings.EqualFold(c.Name, f.Name) }
		return expected && (fromRecords(columns, source) || slices.ContainsFunc(columns, hasItsName))
	})
}

// Expect returns table, the schema that the set was read from, with the columns that are expected now. It returns nil
// if table has exactly those already. It adds them to the set as if they were real, so the set must not be used
// afterwards.
func (s *Set) Expect(ctx context.Context, registry schema.Subjects, table *iceberg.Schema) (*iceberg.Schema, error) {
	s.format.Defaults = false // They could make a column pending, and no row needs them yet.
	existing := s.Columns()
	var registered bool
	for _, source := range []Source{s.format.valueSource(), Key} {
		if _, decoded := s.format.adds(source); !decoded || fromRecords(existing, source) {
			continue
		}
		found, err := s.learnLatest(ctx, registry, source)
		if err != nil {
			return nil, err
		}
		registered = registered || found
	}

	var wanted []iceberg.NestedField
	for _, c := range s.Columns() {
		if registered && c.New && c.Role == Primary && !fromRecords(existing, c.Source) {
			comment := expectedComment + sourceComments[c.Source]
			wanted = append(wanted, iceberg.NestedField{ID: c.ID, Name: c.Name, Type: c.Type(), Doc: comment})
		}
	}
	return withExpected(table, wanted), nil
}

// withExpected replaces a schema's expected columns. It returns nil if they differ only in their ids.
func withExpected(table *iceberg.Schema, wanted []iceberg.NestedField) *iceberg.Schema {
	others, current := splitExpected(table.Fields())
	same := func(a, b iceberg.NestedField) bool {
		return a.Name == b.Name && a.Doc == b.Doc && TypeName(a.Type) == TypeName(b.Type)
	}
	if slices.EqualFunc(current, wanted, same) {
		return nil
	}
	return withFields(table, append(others, wanted...))
}

// learnLatest adds the columns of the latest version of a source's subject, and reports whether there is one.
func (s *Set) learnLatest(ctx context.Context, registry schema.Subjects, source Source) (found bool, _ error) {
	latest, err := s.latestOf(ctx, registry, source)
	if err != nil || latest.Type == nil {
		return false, err
	}
	if source != Row {
		return true, s.learnType(ctx, registry, source, &latest)
	}

	operation := latest.Field("op")
	latest.Value = latest.Field("after")
	if operation.Type == nil || latest.Type == nil {
		return false, nil
	}
	if latest.Type.Kind == datafile.Struct { // MongoDB's documents have no schema.
		err = s.learnType(ctx, registry, Row, &latest)
	}
	s.learnSchema(Operation, &part{Value: operation}, history{})
	return true, err
}

// latestOf returns a null key or value of the latest version of a source's subject. Without one, it has no type.
func (s *Set) latestOf(ctx context.Context, registry schema.Subjects, source Source) (part, error) {
	named := s.decoding.orZero().versionsOf(source)
	versions, err := registry.Subject(ctx, s.subjectOf(source))
	unused := func(v schema.Version) bool { return v.Deleted || !named.Includes(v.Number) }
	versions = slices.DeleteFunc(slices.Clone(versions), unused)
	if err != nil || len(versions) == 0 {
		return part{}, err
	}

	id := schema.ID{Number: versions[len(versions)-1].ID}
	compiled, err := registry.Schema(ctx, id)
	if errors.Is(err, schema.ErrNotFound) {
		return part{}, nil
	} else if err != nil {
		return part{}, err
	}

	t, writer := decode.TypeOf(compiled, id, named.Message)
	return part{Value: decode.Value{Type: t, Cell: &datafile.Cell{}}, writer: writer}, nil
}
