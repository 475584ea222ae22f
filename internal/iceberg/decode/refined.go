package decode

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// A Type can have two forms. Values are always decoded in the plain form, because older tables have columns of that
// type. New columns get the refined form. These types have one:
//
//	type                         plain form                        refined form
//	Connect's map as a list      List of Struct{key, value}        Map
//	VariableScaleDecimal         Struct{scale, value}              String with the digits, such as 12.34
//	a JSON Schema such as enum   String, which may be JSON text    the type that its keywords imply
//
// VariableScaleDecimal has two forms only in Protobuf and JSON Schema. Elsewhere, it is always the String.

// For returns the form of the type with which to fill a column of a kind. That is the plain form, t itself, if the
// column has t's kind or t has no refined form. Otherwise it is the refined form. Pass 0 for a column that does not
// exist yet.
func (t *Type) For(column datafile.Kind) *Type {
	if t.refined == nil || t.Kind == column {
		return t
	}
	return t.refined
}

// Refine converts a value from the plain form of its type to the refined one, and stores the result in to. The value
// must not be null, and its type must have a refined form.
func (a *Arena) Refine(v Value, to *datafile.Cell) {
	if v.Type.Kind == datafile.List {
		a.flattenEntries(v.Cell, to)
		return
	}

	// Every other refined form is read from the value's JSON text.
	raw := v.Cell.Bytes
	if !v.Type.verbatim {
		raw = jsonscan.Value(v.AppendJSON(nil))
	}
	if raw == nil { // the text exceeds MaxText
		*to = lost
		return
	}
	a.ReadJSON(v.Type.refined, raw, to)
}

// refineAsMap gives a List a Map as its refined form, if its elements have just the fields key and value, and the key's
// type suits a Map. For example, [{"key": 7, "value": "a"}] becomes the Map 7=a. Connect's converters write such a list
// where their format's own maps do not suffice, as for keys that are not strings.
func (t *Type) refineAsMap() {
	entry := t.Fields[0].Type
	if len(entry.Fields) != 2 || entry.Index("key") != 0 || entry.Index("value") != 1 {
		return
	}

	key, value := entry.Fields[0].Type, entry.Fields[1].Type
	complete := key != nil && value != nil // They are nil while a recursive entry is being compiled.
	if complete && keyKind(key) && key.refined == nil {
		t.refined = mapOf(key, value)
	}
}

// flattenEntries converts a List of Structs with a key and a value to a Map, whose Items are keys and values in turn.
// list and to may be the same cell.
func (a *Arena) flattenEntries(list, to *datafile.Cell) {
	entries := list.Items
	*to = datafile.Cell{}
	to.Items, to.Valid = a.Take(2 * len(entries))
	if !to.Valid {
		return
	}

	for i := range entries {
		copy(to.Items[2*i:], entries[i].Items)
	}
	UniqueKeys(to)
}
