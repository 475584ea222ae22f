package typedcolumns

import (
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// A field can be declared as a whole list, map or struct. Each primitive field in its column then has a DeclaredType, and
// converts values as a top-level column of that type does.

var nestedKinds = map[string]datafile.Kind{
	topicconfig.ListType: datafile.List, topicconfig.MapType: datafile.Map, topicconfig.StructType: datafile.Struct,
}

// declaredFields returns a column of a declared type, without ids.
func declaredFields(t topicconfig.ColumnType) datafile.Column {
	if t.Fields == nil {
		c, _ := declaredPrimitive(t.Name) // The parser has checked the name.
		return datafile.Column{Kind: c.Kind, Precision: c.Precision, Scale: c.Scale, DeclaredType: t.Name}
	}

	c := datafile.Column{Kind: nestedKinds[t.Name]}
	for _, declared := range t.Fields {
		f := declaredFields(declared.Type)
		f.Name = fieldName(c.Fields, ownName(declared.Name))
		setNames(&f, f.Name, knownAs{declared.Name})
		c.Fields = append(c.Fields, f)
	}
	return c
}

// sameDeclaration reports whether two columns have the same type apart from ids, and fill their nested fields alike.
func sameDeclaration(a, b *datafile.Column) bool {
	sameField := func(a, b datafile.Column) bool {
		return a.Name == b.Name && memberName(&a) == memberName(&b) && sameDeclaration(&a, &b)
	}
	sameType := a.Kind == b.Kind && a.Precision == b.Precision && a.Scale == b.Scale
	return sameType && a.DeclaredType == b.DeclaredType && slices.EqualFunc(a.Fields, b.Fields, sameField)
}

// memberName returns the name of the JSON member that fills a field of a declared struct.
func memberName(f *datafile.Column) string { return namesOf(f, f.Name)[0] }

// nestedCoercion converts JSON to a declared list, map or struct.
type nestedCoercion struct {
	kind    datafile.Kind
	fields  []coercion
	members map[string]int // a struct's fields by the names of their members
}

func newNestedCoercion(c *datafile.Column) *nestedCoercion {
	n := &nestedCoercion{kind: c.Kind, members: map[string]int{}}
	for i := range c.Fields {
		f := &c.Fields[i]
		n.members[memberName(f)] = i

		switch {
		case f.Kind.Nested():
			n.fields = append(n.fields, coercion{nested: newNestedCoercion(f)})
		case f.DeclaredType == "": // An engine has added or changed it.
			n.fields = append(n.fields, coercion{typ: decode.ColumnType(f)})
		default:
			n.fields = append(n.fields, declarationOf(f).coercion())
		}
	}
	return n
}

// read fills a cell from a JSON value that is not null. It returns false if the value or any part of it does not convert.
// Only that part is null then. The members that a struct does not declare are ignored.
func (n *nestedCoercion) read(arena *decode.Arena, raw []byte, cell *datafile.Cell) (converts bool) {
	*cell = datafile.Cell{}
	converts = true
	readField := func(field int, raw []byte, cell *datafile.Cell) {
		if !n.fields[field].read(arena, raw, cell) && !meansMissing(raw) {
			converts = false
		}
	}

	switch {
	case n.kind == datafile.List && raw[0] == '[':
		cell.Valid = jsonscan.Elements(raw, func(raw []byte) {
			if entry, ok := arena.Extend(cell, 1); ok {
				readField(0, raw, &entry[0])
			}
		})
	case n.kind == datafile.Map && raw[0] == '{':
		cell.Valid = jsonscan.Members(raw, func(name, raw []byte) {
			key := mapKey(arena, n.fields[0], name)
			if !key.Valid {
				converts = false
			} else if entry, ok := arena.Extend(cell, 2); ok {
				entry[0] = key
				readField(1, raw, &entry[1])
			}
		})
		decode.UniqueKeys(cell)
	case n.kind == datafile.Struct && raw[0] == '{':
		cell.Items, cell.Valid = arena.Take(len(n.fields))
		cell.Valid = cell.Valid && jsonscan.Members(raw, func(name, raw []byte) {
			if field, isDeclared := n.members[string(name)]; isDeclared {
				readField(field, raw, &cell.Items[field])
			}
		})
	}

	if !cell.Valid {
		*cell = datafile.Cell{}
	}
	return cell.Valid && converts
}

// mapKey converts the name of a member to a key, which is null if a number is needed and the name is none.
func mapKey(arena *decode.Arena, rule coercion, name []byte) (key datafile.Cell) {
	if rule.kind == kindString {
		return datafile.Cell{Valid: true, Bytes: name}
	}

	if isUnquotedJSON(name) && jsonscan.IsNumber(name) {
		rule.read(arena, name, &key)
	}
	return datafile.Cell{Valid: key.Valid, Int: key.Int} // Without its text, so that 1 and 1.0 are one key.
}

func meansMissing(raw []byte) bool {
	var m member
	m.parse(raw)
	return m.missing()
}
