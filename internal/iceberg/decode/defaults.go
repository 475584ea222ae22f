package decode

import (
	"encoding/json"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/avrobinary"
	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// These bound the search for a property's default. Kafka Connect puts the default of an optional field into a branch of
// oneOf, which may be a reference.
const (
	maxDefaultDepth = 2
	maxDefaultNodes = 16 // at each depth
)

// defaultReader fills a null cell with the default of a field that has a type.
type defaultReader func(*Arena, *Type, *datafile.Cell)

// Default returns the default that the field's schema states. It returns false if there is none, or it is null or does
// not suit the field's type. Decoding never applies it.
func (f *Field) Default() (Value, bool) {
	if f.readDefault == nil {
		return Value{}, false
	}

	var arena Arena
	var cell datafile.Cell
	arena.Reset(datafile.MaxCells)
	f.readDefault(&arena, f.Type, &cell)
	return Value{Type: f.Type, Cell: &cell}, cell.Valid && !arena.Exceeded()
}

// avroDefault returns the reader of a field's default, or nil. Avro's JSON differs from any other for bytes and unions,
// so the default is read from its binary form, as a record's value is.
func avroDefault(f schema.AvroField, n *avroNode) defaultReader {
	if f.Default == nil {
		return nil
	}

	return func(arena *Arena, _ *Type, c *datafile.Cell) {
		data, ok := codec.AvroDefault(f)
		if !ok {
			return
		}

		r := avroReader{Reader: avrobinary.NewReader(data), arena: arena}
		r.read(n, c, 0)
		if r.Err() != nil {
			*c = lost
		}
	}
}

// jsonDefault returns the reader of a default that is written as the field's values are, or nil.
func jsonDefault(stated any) defaultReader {
	text, err := json.Marshal(stated)
	if err != nil || jsonscan.IsNull(text) {
		return nil
	}
	return func(arena *Arena, t *Type, c *datafile.Cell) { arena.ReadJSON(t, text, c) }
}

// Names returns what the schema calls a record: an Avro record's full name and aliases, a JSON Schema's title, or the
// name of Connect's struct. It is empty if the record has no name.
func (t *Type) Names() []string {
	switch {
	case t.Branch != nil:
		return append([]string{t.Branch.FullName}, t.Branch.Aliases...)
	case t.title != "":
		return []string{t.title}
	}
	return nil
}

// HasMember reports whether a record's JSON has a member with a name, which a JSON Schema need not list as a property.
func (v Value) HasMember(name string) (found bool) {
	if v.Type.verbatim {
		jsonscan.Members(v.Cell.Bytes, func(member, _ []byte) { found = found || string(member) == name })
	}
	return found
}

// statedDefault returns the first default besides null among the subschemas of a property, or nil.
func statedDefault(nodes subschemas) any {
	for range maxDefaultDepth + 1 {
		var below subschemas
		for _, n := range nodes {
			if n == nil {
				continue
			}
			if n.Default != nil && *n.Default != nil {
				return *n.Default
			}
			below = append(below, directParts(n)...)
		}
		nodes = below[:min(len(below), maxDefaultNodes)]
	}
	return nil
}
