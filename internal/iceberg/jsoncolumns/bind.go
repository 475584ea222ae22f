package jsoncolumns

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/jsonscan"
)

// conversion is how a writer's cell becomes a column's.
type conversion uint8

const (
	copied conversion = iota
	nested            // field by field
	asText
	viaJSON // the rare pairs of types
)

// binding converts the values of a writer's type to a column, or to a field of one.
type binding struct {
	conversion conversion
	from       *decode.Type
	source     int          // the writer's field that fills it; negative if there is none
	fields     []binding    // by the column's fields
	unmatched  []int        // the writer's fields without a column
	leaves     int          // of the column
	json       *decode.Type // reads the column's cells
}

func bind(from *decode.Type, source int, to *datafile.Column, writer string) binding {
	b := binding{from: from, source: source, leaves: to.Leaves()}
	switch {
	case to.Kind == datafile.Struct && from.Kind == to.Kind && !from.Opaque:
		b.conversion, b.fields = nested, make([]binding, len(to.Fields))
		for i := range b.fields {
			b.fields[i].source = -1
		}
		for field, i := range match(fieldNames(to.Fields), from.Fields, writer) {
			if i < 0 {
				b.unmatched = append(b.unmatched, field)
			} else {
				b.fields[i] = bind(from.Fields[field].Type, field, &to.Fields[i], writer)
			}
		}
	case to.Kind.Nested() && from.Kind == to.Kind && !from.Opaque:
		b.conversion = nested
		for i := range to.Fields {
			b.fields = append(b.fields, bind(from.Fields[i].Type, i, &to.Fields[i], writer))
		}
	case sameCells(from, to):
	case to.Kind == datafile.String:
		b.conversion = asText
	default:
		b.conversion, b.json = viaJSON, decode.ColumnType(to)
	}
	return b
}

// sameCells reports whether every cell of a type is also the column's cell for that value.
func sameCells(from *decode.Type, to *datafile.Column) bool {
	switch to.Kind {
	case datafile.Long:
		return from.Kind == datafile.Int || from.Kind == datafile.Long
	case datafile.Double:
		return from.Kind == datafile.Float || from.Kind == datafile.Double
	case datafile.Binary:
		return from.Kind == datafile.Binary || from.Kind == datafile.String
	}
	return from.Plain() && from.Kind == to.Kind && from.Scale == to.Scale && from.Precision <= to.Precision
}

// converter holds the memory of one record's converted cells.
type converter struct {
	arena decode.Arena
	text  []byte
	bytes int // that the cells hold
	lost  int // values that the cells lack
}

func (v *converter) reset(size int) {
	v.arena.Reset(size)
	v.text, v.bytes = v.text[:0], 0
	if cap(v.text) > 1<<20 {
		v.text = nil
	}
}

func (v *converter) exceeded() bool { return v.arena.Exceeded() || v.bytes > decode.MaxText }

func (v *converter) convert(b *binding, from, to *datafile.Cell) {
	switch {
	case b.conversion == copied || !from.Valid:
		*to = *from
	case b.conversion == asText:
		*to, v.text = decode.Value{Type: b.from, Cell: from}.Text(v.text)
	case b.conversion == viaJSON:
		if raw := v.json(b.from, from); raw != nil {
			v.arena.ReadJSON(b.json, raw, to)
		} else {
			*to = datafile.Cell{Lost: true}
		}
	case b.from.Kind == datafile.Struct:
		v.convertStruct(b, from, to)
	default:
		v.convertEntries(b, from, to)
	}
	v.bytes += len(to.Bytes)
	if to.Lost {
		v.lost++
	}
}

// json returns a value's JSON text, or nil if it is too long.
func (v *converter) json(t *decode.Type, c *datafile.Cell) []byte {
	from := len(v.text)
	v.text = decode.Value{Type: t, Cell: c}.AppendJSON(v.text)
	if len(v.text) > decode.MaxText {
		return nil
	}
	return jsonscan.Value(v.text[from:len(v.text):len(v.text)])
}

func (v *converter) convertStruct(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{}
	to.Items, to.Valid = v.arena.Take(len(b.fields))
	if !to.Valid {
		return
	}
	for i := range b.fields {
		if f := &b.fields[i]; f.source >= 0 {
			v.convert(f, &from.Items[f.source], &to.Items[i])
		}
	}
	v.countUnmatched(b.unmatched, from.Items)
}

func (v *converter) countUnmatched(fields []int, cells []datafile.Cell) {
	for _, i := range fields {
		if cells[i].Valid || cells[i].Lost {
			v.lost++
		}
	}
}

// convertEntries converts a list or a map. A null entry takes a value in each of the column's leaves, so it is charged
// for those.
func (v *converter) convertEntries(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{Lost: from.Lost}
	width := len(b.fields)
	items, ok := v.arena.Take(len(from.Items))
	kept := 0
	for i := 0; ok && i < len(items); i += width {
		for j := range b.fields {
			v.convert(&b.fields[j], &from.Items[i+j], &items[kept+j])
		}
		if last := width - 1; !items[kept+last].Valid {
			ok = v.arena.Spend(b.fields[last].leaves - 1)
		}
		if width == 1 || items[kept].Valid { // a map has no null keys
			kept += width
		}
	}
	to.Valid, to.Items = ok, items[:kept]
}

// rootBinding fills the columns of a source from one writer's type.
type rootBinding struct {
	whole     bool // the value is the only field
	columns   []columnBinding
	unmatched []int
}

type columnBinding struct {
	binding
	position int
	target   bool   // the column must hold every value
	coerced  bool   // it is declared, and takes the value's JSON as it takes plain JSON
	path     string // within the field
}

// withLatestNames returns columns with the entries of their fields' targets among the latest ones. A column that is
// being replaced, or is in a file that began earlier, would otherwise take a field that has since got another column.
func withLatestNames(columns, latest []Column, source Source) []Column {
	positions, _ := targetsOf(latest, source)
	targets := map[field]*Column{}
	for _, position := range positions {
		targets[latest[position].key()] = &latest[position]
	}
	columns = slices.Clone(columns)
	for i := range columns {
		if target := targets[columns[i].key()]; target != nil {
			columns[i].Column = withNamesOf(columns[i].Column, &target.Column)
		}
	}
	return columns
}

func bindRoot(columns []Column, source Source, t *decode.Type, writer string) *rootBinding {
	fields, whole := fieldsOf(source, t)
	r := &rootBinding{whole: whole}
	targets, names := targetsOf(columns, source)
	fieldOf, isTarget := map[string]int{}, map[int]bool{}
	for _, position := range targets {
		isTarget[position] = true
	}
	for field, i := range match(names, fields, writer) {
		if i >= 0 {
			fieldOf[columns[targets[i]].Field] = field
		}
		if i < 0 || columns[targets[i]].input == plainJSON {
			r.unmatched = append(r.unmatched, field)
		}
	}
	for position := range columns {
		c := &columns[position]
		if c.Source != source || c.input == plainJSON {
			continue
		}
		b := columnBinding{position: position, target: isTarget[position]}
		field, ok := fieldOf[c.Field]
		for i := 0; !ok && c.path && i < len(fields); i++ {
			b.path, ok = strings.CutPrefix(c.Field, fields[i].Name+".")
			field = i
		}
		if ok {
			b.binding = bind(fields[field].Type, field, &c.Column, writer)
			declaredOtherwise := c.origin == declared && (b.conversion == viaJSON || c.kind == kindJSON)
			b.coerced = b.path != "" || declaredOtherwise
			r.columns = append(r.columns, b)
		}
	}
	return r
}
