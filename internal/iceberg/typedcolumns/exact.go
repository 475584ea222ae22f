package typedcolumns

import (
	"bytes"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// HoldsValue reports whether the cells of the last Split hold every field of the record's value exactly, so that a row
// can do without it. When in doubt, it says no.
func (s *Shredder) HoldsValue() bool {
	p := &s.reader.parts[Value]
	flawed := s.unfit > 0 || len(s.misfits) > 0 || s.reasons != [sources]Reason{}
	// Columns have only a part of a change event. A subject's next version may read the same bytes in another way.
	needsBytes := s.reader.unwraps || s.reader.deleted || s.reader.decoding.Value.Name != ""
	if !p.present || flawed || needsBytes || !s.fillsOnlyPrimaries() {
		return false
	}

	if p.Type == nil {
		return !p.outcome.Named && s.holdsObject(p.object)
	}
	return s.holdsDecoded(p)
}

// RecordName returns the name that the schema of a held value gives its type, or "". No column has that name.
func (s *Shredder) RecordName() string { return s.reader.values.RecordName() }

// fillsOnlyPrimaries reports whether the value has filled at least one cell, and only cells of primary columns. Stored
// needs a filled cell to tell a dropped value from an empty one, and must know which of a field's cells is the
// original.
func (s *Shredder) fillsOnlyPrimaries() (filled bool) {
	for i := range s.columns {
		c := &s.columns[i]
		if c.Source != Value || !s.cells[i].Valid {
			continue
		}
		if c.Role != Primary {
			return false
		}
		filled = true
	}
	return filled
}

// holdsObject reports whether the cells hold every member of a plain JSON object exactly. It says no for what looks
// like Connect's envelope or a change event, because another format would need the raw value to give those other
// columns.
func (s *Shredder) holdsObject(object []byte) bool {
	seen := make([]bool, len(s.columns))
	var envelopeMembers, eventMembers int
	held := decode.AllMembers(object, func(name, raw []byte) bool {
		switch string(name) {
		case "schema", "payload":
			envelopeMembers++
		case "op", "before", "after":
			eventMembers++
		}

		f := s.objects[Value][string(name)]
		if f == nil || len(f.all) == 0 {
			return jsonscan.IsNull(raw)
		}

		repeated := seen[f.target]
		seen[f.target] = true
		return !repeated && s.holdsJSON(f.target, raw)
	})
	return held && envelopeMembers < 2 && eventMembers < 2
}

// holdsJSON compares a cell with the JSON that has filled it.
func (s *Shredder) holdsJSON(position int, raw []byte) bool {
	c, cell := &s.columns[position], &s.cells[position]
	switch {
	case c.path: // A nested field of the same name may have overwritten the cell.
		return false
	case cell.Valid && hasDeclaredJSON(&c.Column): // Its text could not be told from a string afterwards.
		return false
	case c.kind == kindJSON && cell.Valid:
		return bytes.Equal(cell.Bytes, raw)
	case s.rules[position].typ != nil:
		return decode.Value{Type: s.rules[position].typ, Cell: cell}.EqualsJSON(raw)
	}
	return decode.Value{Type: &typesOfKinds[c.kind], Cell: cell}.EqualsJSON(raw)
}

func hasDeclaredJSON(c *datafile.Column) (has bool) {
	walkFields(c, func(f *datafile.Column) { has = has || f.DeclaredType == kindOf[kindJSON].name })
	return has
}

var typesOfKinds = func() (types [kinds]decode.Type) {
	for k := range types {
		types[k].Kind = kindOf[k].stored
	}
	return types
}()

func (s *Shredder) holdsDecoded(p *part) bool {
	if p.Type.Kind != datafile.Struct || p.IsChange() || !s.follows[Value].decoded || !s.reader.values.Exact(p.Value) {
		return false
	}

	// Split has counted the fields without a column as unfit.
	root := s.bindings[Value][writerType{p.Type, p.writer}]
	return !slices.ContainsFunc(root.columns, func(b columnBinding) bool {
		return b.path == "" && !s.holdsField(&b, b.source.in(p.Cell))
	})
}

func (s *Shredder) holdsField(b *columnBinding, from *datafile.Cell) bool {
	if b.coerced && from.Valid {
		return !b.source.isBranch && b.from.Plain() && s.holdsJSON(b.position, decode.Value{Type: b.from, Cell: from}.AppendJSON(nil))
	}
	return b.preserved(from, &s.cells[b.position])
}

// preserved reports whether a conversion has kept a value and its type. Text of any other type does not count, since it
// could not be told from a string afterwards.
func (b *binding) preserved(from, to *datafile.Cell) bool {
	if !from.Valid || !to.Valid {
		return from.Valid == to.Valid
	}

	// A branch's column adds a level, as in payment.Card.issuer, that the record does not have. Without the raw value,
	// an erasure that filters on payment.issuer would miss the row.
	if b.source.isBranch {
		return false
	}

	switch b.conversion {
	case copied:
		return true
	case asDeclared:
		return b.parts != nil && b.parts[0].preserved(from, to)
	case viaJSON:
		raw := decode.Value{Type: b.from, Cell: from}.AppendJSON(nil)
		return b.from.Plain() && decode.Value{Type: b.json, Cell: to}.EqualsJSON(raw)
	case byFields:
		return b.preservedFields(from, to)
	case byEntries:
		return b.preservedEntries(from.Items, to.Items)
	}
	return false
}

func (b *binding) preservedFields(from, to *datafile.Cell) bool {
	for i := range b.parts {
		field := &b.parts[i]
		if field.conversion != absent && !field.preserved(field.source.in(from), &to.Items[i]) {
			return false
		}
	}
	return true
}

func (b *binding) preservedEntries(from, to []datafile.Cell) bool {
	for i := range to {
		if !b.parts[i%len(b.parts)].preserved(&from[i], &to[i]) {
			return false
		}
	}
	return len(from) == len(to)
}
