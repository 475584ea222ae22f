package typedcolumns

import (
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Stored reads the rows whose values were dropped: see docs/adr/history-values.md. Their cells are all that is left of
// the value. Of a field's cells, the oldest is the original, and any other was converted from it.
//
// A nil Stored finds no such row. It is safe for concurrent use.
type Stored struct {
	columns []Column // by id
	fields  []storedField
}

type storedField struct {
	name      string
	positions []int // of its columns, oldest first
}

// NewStored returns the reader for a table's schema.
func NewStored(schema *iceberg.Schema) *Stored {
	typed := NewSet(schema, 0, Limits{}).list
	s := &Stored{columns: append(unrecognized(schema, typed), typed...)}
	s.columns = slices.DeleteFunc(s.columns, func(c Column) bool { return c.Source != Value || c.Role == Empty })
	slices.SortFunc(s.columns, func(a, b Column) int { return a.ID - b.ID })

	for position, c := range s.columns {
		if s.field(c.Field) == nil {
			s.fields = append(s.fields, storedField{name: c.Field})
		}
		f := s.field(c.Field)
		f.positions = append(f.positions, position)
	}
	return s
}

// unrecognized returns a schema's other columns as retired ones. Through an external catalog, an engine can replace the
// comment that identifies a typed column, and that must not cost its cells.
func unrecognized(schema *iceberg.Schema, typed []Column) (columns []Column) {
	for _, f := range schema.Fields() {
		isTyped := slices.ContainsFunc(typed, func(c Column) bool { return c.ID == f.ID })
		if isTyped || f.ID <= datafile.HeadersID || isExpected(f) {
			continue
		}
		if c, ok := storedType(f.ID, f.Name, f.Type, 0); ok {
			columns = append(columns, Column{Column: c, Field: f.Name, Role: Retired, kind: kindTyped})
		}
	}
	return columns
}

func (s *Stored) field(name string) *storedField {
	for i := range s.fields {
		if s.fields[i].name == name {
			return &s.fields[i]
		}
	}
	return nil
}

// Columns returns the columns that rows must be read with, including retired ones. The caller must not modify them.
func (s *Stored) Columns() []Column { return s.columns }

// Dropped reports whether a row's value was dropped: it is empty, and yet it has filled a cell.
func (s *Stored) Dropped(row *datafile.Row) bool {
	return s != nil && row.HasEmptyValue() && slices.ContainsFunc(row.Cells, func(c datafile.Cell) bool { return c.Valid })
}

// original returns the position of a field's original cell, or none. f may be nil.
func (s *Stored) original(f *storedField, cells []datafile.Cell) int {
	found := none
	if f == nil {
		return found
	}

	for _, position := range f.positions {
		if !cells[position].Valid {
			continue
		}
		found = position

		// PyIceberg writes a null list as an empty one, so such a cell is the original only if no later one has a
		// value.
		mayBeNull := s.columns[position].Same(&cells[position], &datafile.Cell{})
		if !mayBeNull {
			break
		}
	}
	return found
}

// AppendJSON appends the fields of a row without a value as a JSON object, for searches. It is not the record's value:
// numbers and times have one spelling, and a field that was renamed appears under each of its names.
func (s *Stored) AppendJSON(dst []byte, row *datafile.Row) []byte {
	dst = append(dst, '{')
	for i := range s.fields {
		position := s.original(&s.fields[i], row.Cells)
		if position != none {
			c := &s.columns[position]
			dst = appendMember(dst, namesOf(&c.Column, c.Field), c.jsonOf(&row.Cells[position]))
		}
	}
	return append(dst, '}')
}

// Respelled returns the names of the fields, at any depth, that AppendJSON may write in another form than their records
// did, so that a comparison would give another result. These are times, dates and decimals, which records can have as
// text or as numbers. For such a value within a list or a map, it returns the name of that list or map.
func (s *Stored) Respelled() (names []string) {
	var visit func(c *datafile.Column, known knownAs, inEntry bool)
	visit = func(c *datafile.Column, known knownAs, inEntry bool) {
		switch c.Kind {
		case datafile.Timestamp, datafile.LocalTimestamp, datafile.Date, datafile.Decimal:
			names = append(names, known.all()...)
		}
		for i := range c.Fields {
			field := &c.Fields[i]
			if c.Kind == datafile.Struct && !inEntry {
				visit(field, namesOf(field, field.Name), false)
			} else {
				visit(field, known, true)
			}
		}
	}

	for i := range s.columns {
		if c := &s.columns[i]; !c.path {
			visit(&c.Column, namesOf(&c.Column, c.Field), false)
		}
	}
	return names
}

// all returns the distinct names that the column's field has had in records.
func (k knownAs) all() (names []string) {
	if len(k) == 1 {
		return k
	}

	for _, entry := range k {
		if uses := (knownAs{entry}).uses(); uses != nil {
			entry = uses[0].name[strings.LastIndex(uses[0].name, branchSeparator)+1:]
		}
		if entry != "" && !slices.Contains(names, entry) {
			names = append(names, entry)
		}
	}
	if names == nil {
		return k[:1]
	}
	return names
}

// appendMember adds a value to an unfinished object, under each of its names.
func appendMember(dst []byte, names knownAs, raw []byte) []byte {
	for _, name := range names.all() {
		dst = appendName(dst, []byte(name))
		dst = append(dst, raw...)
	}
	return dst
}

func appendName(dst, name []byte) []byte {
	text := decode.Value{Type: &typesOfKinds[kindString], Cell: &datafile.Cell{Valid: true, Bytes: name}}
	dst = append(separate(dst), text.AppendJSON(nil)...)
	return append(dst, ':')
}

// separate prepares an unfinished object or array for its next entry.
func separate(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}

// jsonOf returns a cell as valid JSON.
func (c *Column) jsonOf(cell *datafile.Cell) []byte {
	if c.kind == kindJSON {
		if raw := jsonscan.Value(cell.Bytes); raw != nil {
			return raw
		}
	}
	return cellJSON(&c.Column, cell)
}

// cellJSON returns a cell as JSON. A struct has no member for a null field, so that it gives the right
// keys once it has become a map.
func cellJSON(c *datafile.Column, cell *datafile.Cell) []byte {
	if !cell.Valid || !c.Kind.Nested() {
		return primitiveValue(c, cell).AppendJSON(nil)
	}

	brackets := "{}"
	if c.Kind == datafile.List {
		brackets = "[]"
	}
	dst := []byte{brackets[0]}
	for i := range cell.Items {
		field, item := &c.Fields[i%len(c.Fields)], &cell.Items[i]
		switch {
		case c.Kind == datafile.Struct && !item.Valid:
		case c.Kind == datafile.Struct:
			dst = appendMember(dst, namesOf(field, field.Name), cellJSON(field, item))
		case c.Kind == datafile.List:
			dst = append(separate(dst), cellJSON(field, item)...)
		case i%2 == 0:
			key, _ := primitiveValue(field, item).Text(nil)
			dst = appendName(dst, key.Bytes)
		default:
			dst = append(dst, cellJSON(field, item)...)
		}
	}
	return append(dst, brackets[1])
}

func primitiveValue(c *datafile.Column, cell *datafile.Cell) decode.Value {
	return decode.Value{Type: &decode.Type{Kind: c.Kind, Scale: c.Scale}, Cell: cell}
}
