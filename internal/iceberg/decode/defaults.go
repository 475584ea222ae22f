package decode

import (
	"encoding/json"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// These bound the search for a property's default. Kafka Connect puts the default of an optional field into a branch of
// oneOf, which may be a reference.
const (
	maxDefaultDepth = 2
	maxDefaultNodes = 16 // at each depth
)

// Default returns the default that the field's schema states. It returns false if there is none, or it is null or does
// not suit the field's type. Records are decoded without defaults, so they serve only to explain nulls.
func (f *Field) Default() (Value, bool) {
	text, err := json.Marshal(f.stated)
	if err != nil {
		return Value{}, false
	}

	var arena Arena
	var cell datafile.Cell
	arena.Reset(len(text))
	arena.ReadJSON(f.Type, text, &cell)
	return Value{Type: f.Type, Cell: &cell}, cell.Valid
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
