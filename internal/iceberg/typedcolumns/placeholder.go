package typedcolumns

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// The reader replaces Debezium's placeholders with null before anything else sees a row. They therefore fill no cell, decide
// no type and are no leftovers. The shredder only counts them.

// placeholder is the default of Debezium's unavailable.value.placeholder. It stands for a large value that an update
// has left unchanged, because the database's log does not repeat such values.
const placeholder = "__debezium_unavailable_value"

// maxPlaceholderBytes is above the length of each form of the placeholder, even as indented JSON.
const maxPlaceholderBytes = 1024

// placeholderForms holds the bytes of the cells that the placeholder can give: as text, as bytes in each of the
// connector's encodings, as a UUID, and as the JSON text of an array or an hstore.
var placeholderForms = func() map[string]bool {
	bytes := []byte(placeholder)
	id := uuid.MustParse("b68a35a7-17ad-35b3-af2a-ae46edb4545a") // Java's UUID.nameUUIDFromBytes
	integers := strings.ReplaceAll(fmt.Sprint(bytes), " ", ",")
	hstore := fmt.Sprintf("{%[1]q:%[1]q}", placeholder)

	forms := map[string]bool{string(id[:]): true, integers: true, hstore: true}
	for _, text := range []string{
		placeholder, id.String(), base64.StdEncoding.EncodeToString(bytes), hex.EncodeToString(bytes),
	} {
		forms[text] = true
		forms[`["`+text+`"]`] = true
	}
	return forms
}()

func mayBePlaceholder(text []byte) bool {
	return len(text) >= len(uuid.UUID{}) && len(text) < maxPlaceholderBytes
}

func isPlaceholder(t *decode.Type, cell *datafile.Cell) bool {
	switch {
	case !cell.Valid || t.Kind == datafile.Struct:
		return false
	case !t.Kind.Nested() && !t.Plain():
		return isPlaceholderJSON(cell.Bytes)
	case !t.Kind.Nested():
		return mayBePlaceholder(cell.Bytes) && placeholderForms[string(cell.Bytes)]
	case len(cell.Items) != len(t.Fields):
		// In an array of numbers, the placeholder is one number for each of its bytes.
		return slices.EqualFunc(cell.Items, []byte(placeholder), func(item datafile.Cell, b byte) bool {
			return item.Int == int64(b) || item.Float == float64(b)
		})
	}

	// What remains is a list or a map with one entry. Connect may write a map as a list of keys and values.
	first := decode.Value{Type: t.Fields[0].Type, Cell: &cell.Items[0]}
	if t.Kind == datafile.List && t.For(0).Kind == datafile.Map {
		first = first.Field("key")
	}
	return isPlaceholder(first.Type, first.Cell)
}

// isPlaceholderJSON is isPlaceholder for a valid JSON value.
func isPlaceholderJSON(raw []byte) bool {
	if !mayBePlaceholder(raw) {
		return false
	}

	var entries [][]byte
	switch raw[0] {
	case '"':
		text, _ := jsonscan.Unquote(raw)
		return placeholderForms[string(text)]
	case '{':
		return bytes.Contains(raw, []byte(placeholder)) && placeholderForms[string(jsonscan.AppendCompact(nil, raw))]
	case '[':
		jsonscan.Elements(raw, func(element []byte) { entries = append(entries, element) })
	}

	if len(entries) == 1 {
		return isPlaceholderJSON(entries[0])
	}
	return slices.EqualFunc(entries, []byte(placeholder), func(entry []byte, b byte) bool {
		var m member
		m.parse(entry)
		return m.number() && m.cell.Float == float64(b)
	})
}

// dropPlaceholders makes the fields of a row null that have the placeholder, and lists them in p.unchanged.
func (p *part) dropPlaceholders() {
	p.object = p.withoutPlaceholders(p.object)
	if p.Type == nil || !p.Type.IsRecord() {
		return
	}

	for i := range p.Cell.Items {
		if f := &p.Type.Fields[i]; isPlaceholder(f.Type, &p.Cell.Items[i]) {
			p.Cell.Items[i] = datafile.Cell{}
			p.noteUnchanged(f.Name)
		}
	}
}

// withoutPlaceholders is dropPlaceholders for text that may be a JSON object. It returns a copy if it changes anything.
func (p *part) withoutPlaceholders(object []byte) []byte {
	var edited []byte
	copied := 0
	for at := 0; ; {
		name, next := jsonscan.NextMember(object, at)
		if next < 0 {
			break
		}
		begin, end, _ := jsonscan.MemberValue(object, next)
		if end < 0 {
			break
		}

		at = end
		if isPlaceholderJSON(object[begin:end]) {
			edited = append(append(edited, object[copied:begin]...), "null"...)
			copied = end
			p.noteUnchanged(string(name))
		}
	}

	if edited == nil {
		return object
	}
	return append(edited, object[copied:]...)
}

func (p *part) noteUnchanged(name string) {
	if !slices.Contains(p.unchanged, name) {
		p.unchanged = append(p.unchanged, name)
	}
}

// notePlaceholders marks the cells of a row's unchanged fields as lost, and counts each under its target. A field that has
// had no value yet counts under its Empty column, or else under 0.
func (s *Shredder) notePlaceholders(source Source) {
	p := &s.reader.parts[source]
	if len(p.unchanged) == 0 {
		return
	}

	targets, _ := targetsOf(s.columns, source)
	for _, name := range p.unchanged {
		positions := s.columnsFilledFrom(source, name)
		for _, position := range positions {
			if cell := &s.cells[position]; !cell.Valid {
				cell.Lost = true
				if slices.Contains(targets, position) {
					s.note(Placeholder, s.columns[position].ID, nil)
				}
			}
		}
		if len(positions) == 0 {
			s.note(Placeholder, s.auto.empties[field{source, autotype.Fold(name)}], nil)
		}
	}
}

// columnsFilledFrom returns the positions of the columns that a field of the last record fills, including paths into it.
func (s *Shredder) columnsFilledFrom(source Source, name string) (positions []int) {
	p := &s.reader.parts[source]
	if p.Type != nil && p.Type.Index(name) != none {
		for _, b := range s.bindings[source][writerType{p.Type, p.writer}].columns {
			if b.source.name == name {
				positions = append(positions, b.position)
			}
		}
		return positions
	}

	var inOtherCase []int
	for position := range s.columns {
		switch c := &s.columns[position]; {
		case c.Source != source:
		case namesOf(&c.Column, c.Field).hasHeld(name), c.path && strings.HasPrefix(c.Field, name+"."):
			positions = append(positions, position)
		case autotype.Fold(c.Field) == autotype.Fold(name):
			inOtherCase = append(inOtherCase, position)
		}
	}
	if positions == nil {
		return inOtherCase
	}
	return positions
}

// MayHidePlaceholders reports whether files from before ExactRevision may have a placeholder in the column that they have
// not counted: in JSON's quotes, or as the field of a struct.
func (c Column) MayHidePlaceholders() bool {
	isNamedSo := func(f datafile.Column) bool { return f.Name == placeholder }
	return (c.kind == kindJSON && c.Declared()) || slices.ContainsFunc(c.Fields, isNamedSo)
}
