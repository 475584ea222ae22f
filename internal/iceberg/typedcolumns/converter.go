package typedcolumns

import (
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// converter carries out bindings: it converts the cells of a writer's type to those of columns. It owns the memory of
// the converted cells, which are valid until reset is called for the next record.
type converter struct {
	arena decode.Arena
	text  []byte
	bytes int // the total length of the converted cells' Bytes
	lost  int // how many values the converted cells lack

	// unheldValues of those are in fields that their structs lack, or that are declared. unheld describes up to
	// autotype.MaxRemarks of them.
	unheldValues int
	unheld       []autotype.Remark

	overflowed int // the id of a decimal of the highest precision that could not hold a value, or 0
}

func (v *converter) reset(size int) {
	v.arena.Reset(size)
	v.text, v.bytes = v.text[:0], 0
	v.unheld = v.unheld[:0]
	if cap(v.text) > 1<<20 {
		v.text = nil
	}
}

func (v *converter) exceeded() bool { return v.arena.Exceeded() || v.bytes > decode.MaxText }

func (v *converter) convert(b *binding, from, to *datafile.Cell) {
	switch {
	case b.conversion == asDeclared:
		v.convertDeclared(b, from, to)
		return
	case b.conversion == copied || !from.Valid:
		*to = *from
	case b.conversion == byFields:
		v.convertStruct(b, from, to)
	case b.conversion == byEntries:
		v.convertEntries(b, from, to)
	case b.conversion == byBranch:
		v.convertBranch(b, from, to)
		return
	case b.conversion == refined:
		v.convertRefined(b, from, to)
		return
	case b.conversion == viaJSON:
		v.convertJSON(b, from, to)
	case b.conversion == asUTF8 && utf8.Valid(from.Bytes):
		*to = *from
	default:
		*to, v.text = decode.Value{Type: b.from, Cell: from}.Text(v.text)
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

func (v *converter) convertJSON(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{Lost: true}
	if raw := v.json(b.from, from); raw != nil {
		v.arena.ReadJSON(b.json, raw, to)
	}
	if to.Lost && b.widestID != 0 {
		v.overflowed = b.widestID
	}
}

// jsonToCoerce returns the JSON from which a declared kind of column takes a value, or nil if it is too long.
func (v *converter) jsonToCoerce(k kind, t *decode.Type, c *datafile.Cell) []byte {
	if t.Numeric && k == kindDecimalBytes { // in quotes, it would be read as base64
		return jsonscan.Value(c.Bytes)
	}
	return v.json(t, c)
}

func (v *converter) convertDeclared(b *binding, from, to *datafile.Cell) {
	var raw []byte
	switch lost := v.lost; {
	case !from.Valid:
		*to = *from
	case b.parts != nil:
		v.convert(&b.parts[0], from, to)
		v.lost = lost
	default:
		raw = v.jsonToCoerce(b.declared.kind, b.from, from)
		converted := raw != nil && b.coercion.read(&v.arena, raw, to)
		if !converted {
			*to = datafile.Cell{Lost: true}
		}
		v.bytes += len(to.Bytes)
	}
	if !to.Lost {
		return
	}

	v.lost++
	v.unheldValues++
	if len(v.unheld) < autotype.MaxRemarks {
		v.unheld = append(v.unheld, autotype.Remark{Problem: autotype.WhyUnconverted(b.declared.Kind, raw), Field: b.id, JSON: raw})
	}
}

func (v *converter) convertBranch(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{}
	for i := range b.parts {
		if branch := &from.Items[i]; branch.Valid || branch.Lost {
			v.convert(&b.parts[i], branch, to)
		}
	}
}

func (v *converter) convertRefined(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{}
	if between, ok := v.arena.Take(1); ok {
		v.arena.Refine(decode.Value{Type: b.from, Cell: from}, &between[0])
		v.convert(&b.parts[0], &between[0], to)
	}
}

func (v *converter) convertStruct(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{}
	to.Items, to.Valid = v.arena.Take(len(b.parts))
	if !to.Valid {
		return
	}

	for i := range b.parts {
		f := &b.parts[i]
		if f.conversion == absent {
			continue
		}

		earlier := len(v.unheld)
		v.convert(f, f.source.in(from), &to.Items[i])
		if len(v.unheld) > earlier {
			autotype.Enclose(v.unheld[earlier:], autotype.Step{Name: []byte(f.source.name)})
		}
	}
	v.putFallbacks(b.fallbacks, from, to.Items)
	v.noteUnheld(b, from)
}

// noteUnheld notes the values of a record that its struct has no fields for.
func (v *converter) noteUnheld(b *binding, value *datafile.Cell) {
	for i := range b.unheld {
		place := &b.unheld[i]
		cell := place.in(value)
		if !cell.Valid && !cell.Lost {
			continue
		}

		v.lost++
		v.unheldValues++
		if len(v.unheld) < autotype.MaxRemarks {
			v.unheld = append(v.unheld, autotype.Remark{
				Problem: autotype.Outgrown, Field: b.id, JSON: v.json(place.typ, cell), Path: autotype.Path{{Name: []byte(place.name)}},
			})
		}
	}
}

// stepTo returns the step to the entry of a list or a map that begins with an item.
func stepTo(b *binding, entries *datafile.Cell, item int) autotype.Step {
	if len(b.parts) == 1 {
		return autotype.Step{InArray: true, Index: item}
	}
	key, _ := decode.Value{Type: b.parts[0].from, Cell: &entries.Items[item]}.Text(nil)
	return autotype.Step{Name: key.Bytes}
}

// convertEntries converts a list or a map. In a data file, a null element takes up a value in each primitive field of
// the element's type. It is charged to the arena for all of them, or a short list of nulls could exceed a row's limit.
func (v *converter) convertEntries(b *binding, from, to *datafile.Cell) {
	*to = datafile.Cell{Lost: from.Lost}
	width := len(b.parts)
	items, ok := v.arena.Take(len(from.Items))
	kept := 0

	for i := 0; ok && i < len(items); i += width {
		earlier := len(v.unheld)
		for j := range b.parts {
			v.convert(&b.parts[j], &from.Items[i+j], &items[kept+j])
		}
		if len(v.unheld) > earlier {
			autotype.Enclose(v.unheld[earlier:], stepTo(b, from, i))
		}

		if last := width - 1; !items[kept+last].Valid {
			ok = v.arena.Spend(b.parts[last].leaves - 1)
		}
		if width == 1 || items[kept].Valid { // a map has no null keys
			kept += width
		}
	}
	to.Valid, to.Items = ok, items[:kept]
}
