package rows

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Key makes a record's key from fields of its value. The key is the same whether a field is 7 or "7", so that it does
// not depend on the type that was inferred for one file's column.
type Key struct {
	fields   []column
	isObject bool
	isJSON   bool
}

// NewKey returns a Key that is the text of one field, or a JSON object of several. If the key has a schema, accepts is
// its codec.Encoder.Accepts, and the key is the JSON for that schema.
func NewKey(fields []string, accepts func(field string) codec.Kinds) *Key {
	k := &Key{isObject: len(fields) > 1, isJSON: accepts != nil}
	if accepts == nil {
		accepts = func(string) codec.Kinds { return codec.Text }
	}
	k.isObject = k.isObject || accepts("").Has(codec.Nested)

	for _, name := range fields {
		kinds := accepts("")
		if k.isObject {
			kinds = accepts(name)
		}
		kinds &^= codec.Null
		k.fields = append(k.fields, column{name: name, isKey: true, stated: cmp.Or(kinds, codec.Text), mark: '.'})
	}
	return k
}

// Of returns the key for a JSON object.
func (k *Key) Of(value []byte) ([]byte, error) {
	object := []byte{'{'}
	for _, field := range k.fields {
		text := fieldText(value, field.name)
		if trimmed := bytes.TrimSpace(text); len(trimmed) < len(text) && looksNumeric(string(trimmed)) {
			text = trimmed // In a column of numbers, the cell would have lost its padding too.
		}
		if len(text) == 0 {
			return nil, fmt.Errorf("the key's field %q is missing or empty in %.100s", field.name, value)
		}
		if !k.isObject && !k.isJSON {
			return text, nil
		}

		member, err := field.appendStated(nil, 0, string(text))
		if err == nil && member == nil {
			err = fmt.Errorf("the key's field %q is blank", field.name)
		}
		if err != nil || !k.isObject {
			return member, err
		}
		object = appendMember(object, field.name, member)
	}
	return append(object, '}'), nil
}

func fieldText(object []byte, path string) []byte {
	value := jsonscan.Find(object, path)
	if jsonscan.IsNull(value) {
		return nil
	}
	if value[0] != '"' {
		return value
	}
	if text, ok := jsonscan.Unquote(value); ok {
		return text
	}
	return nil
}
