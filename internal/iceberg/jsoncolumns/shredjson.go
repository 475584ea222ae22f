package jsoncolumns

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/jsonscan"
)

// fieldColumns are the positions of the columns that one member of a JSON object fills.
type fieldColumns struct {
	name   string
	all    []int
	target int // the column that must hold every value
	// integers is the kind of variant that takes integers up to 2^53: that of the field's oldest numeric column.
	integers kind
	paths    []int // columns of paths that begin with the member's name
	text     bool  // the target is the only column, and takes a string as it is
	// next is the member that followed this one last time. Most records repeat an order, and comparing a name is faster
	// than looking it up.
	next *fieldColumns
}

// index lets plain JSON fill a column.
func (s *Shredder) index(position int) {
	c := &s.columns[position]
	if s.objects[c.Source] == nil {
		s.objects[c.Source] = map[string]*fieldColumns{}
	}
	columnsOf := func(name string) *fieldColumns {
		if s.objects[c.Source][name] == nil {
			s.objects[c.Source][name] = &fieldColumns{name: name, target: position}
		}
		return s.objects[c.Source][name]
	}
	for _, name := range namesOf(&c.Column, c.Field) {
		f := columnsOf(name)
		f.all = append(f.all, position)
		if c.Role != Variant { // a pending column comes after the primary
			f.target = position
		}
		f.text = len(f.all) == 1 && c.Role != Variant && c.kind == kindString
		if f.integers == 0 && (c.kind == kindLong || c.kind == kindDouble) {
			f.integers = c.kind
		}
	}
	for i := range len(c.Field) {
		if c.path && c.Field[i] == '.' {
			f := columnsOf(c.Field[:i])
			f.paths = append(f.paths, position)
		}
	}
	switch c.kind {
	case kindTyped:
		s.types[position] = decode.ColumnType(&c.Column)
	case kindDecimalBytes:
		s.types[position] = decode.DecimalFromBytes(c.Precision, c.Scale)
	}
}

// putObject fills the cells of a JSON object. If a field is repeated, the last one wins, as in most JSON readers.
// Anything but an object gives nulls, and counts as one unfit value. adds means that new fields get columns.
func (s *Shredder) putObject(source Source, object []byte, adds bool) (unfit int, fits, valid bool) {
	fields, fits := s.objects[source], true
	start := &s.starts[source]
	previous := start
	valid = jsonscan.Fields(object, func(name, raw []byte, plain bool) {
		f := previous.next
		if f == nil || f.name != string(name) {
			f = fields[string(name)]
		}
		if f != nil {
			previous.next = f
			previous = f
			if len(f.paths) > 0 {
				unfit += s.putPaths(f, len(name), raw)
			}
			if plain && f.text {
				s.cells[f.target] = datafile.Cell{Valid: true, Bytes: raw[1 : len(raw)-1]}
				return
			}
		}
		if held, fixed := s.putMember(f, raw); !held {
			getsNoColumn := f == nil && !adds
			fits = fits && (fixed || getsNoColumn)
			unfit++
		}
	})
	if !valid || s.converter.exceeded() {
		if previous != start {
			s.clear(source)
		}
		return 1, true, false
	}
	return unfit, fits, true
}

// putMember fills the cells of one field. If they do not hold the value, fixed reports that no wider column would.
func (s *Shredder) putMember(f *fieldColumns, raw []byte) (held, fixed bool) {
	var m member
	m.parse(raw)
	if f == nil || len(f.all) == 0 {
		return m.null(), m.holders == 0
	}
	for _, i := range f.all {
		if s.types[i] != nil {
			s.converter.arena.ReadJSON(s.types[i], raw, &s.cells[i])
		} else {
			s.cells[i] = f.cell(&s.columns[i], &m)
		}
	}
	return m.null() || s.cells[f.target].Valid, m.holders == 0 || s.columns[f.target].fixedType()
}

// putPaths fills the cells of the paths into a field, and returns how many values did not convert.
func (s *Shredder) putPaths(f *fieldColumns, nameBytes int, raw []byte) (unfit int) {
	for _, i := range f.paths {
		if found := jsonscan.Find(raw, s.columns[i].Field[nameBytes+1:]); found != nil && !s.putCoerced(i, found) {
			unfit++
		}
	}
	return unfit
}

// putCoerced converts a JSON value, which may be missing, to a column's type. It returns false if that loses the value.
func (s *Shredder) putCoerced(position int, raw []byte) bool {
	cell := &s.cells[position]
	if jsonscan.IsNull(raw) {
		*cell = datafile.Cell{}
		return true
	}
	if t := s.types[position]; t != nil {
		s.converter.arena.ReadJSON(t, raw, cell)
	} else {
		var m member
		m.parse(raw)
		*cell = m.coerce(s.columns[position].kind)
	}
	return cell.Valid
}

func (f *fieldColumns) cell(c *Column, m *member) datafile.Cell {
	if c.fixedType() {
		return m.coerce(c.kind)
	}
	if c.Role == Variant {
		k := m.kind
		if m.smallInteger() {
			k = f.integers
		}
		if k != c.kind {
			return datafile.Cell{}
		}
	}
	return m.as(c.kind)
}
