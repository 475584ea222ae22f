package codec

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/schema"
)

// AvroDefault returns a field's default in Avro's binary encoding. It returns false if the field has none that suits its
// type.
func AvroDefault(field schema.AvroField) ([]byte, bool) {
	const maxSteps = 1 << 20
	e := avroEncoder{document: &document{}, steps: maxSteps}
	ok := field.HasDefault && e.constant(field.Type, field.Default, 0)
	return e.out, ok
}

// missing writes a field's default, or null if it has none but may be null.
func (e *avroEncoder) missing(field schema.AvroField) error {
	if e.constant(field.Type, field.Default, 0) {
		return nil
	}
	if err := e.step(0); err != nil {
		return err
	}
	return errMissingField
}

// constant writes a default, whose Go types are those of avro.SchemaField, and reports whether it is of type t.
func (e *avroEncoder) constant(t *schema.AvroType, value any, depth int) bool {
	if depth > maxDepth || e.step(1) != nil {
		return false
	}
	if t.Kind == schema.AvroUnion {
		start := len(e.out)
		for i, branch := range t.Branches {
			e.long(i)
			if e.constant(branch, value, depth) {
				return true
			}
			e.out = e.out[:start]
		}
		return false
	}
	switch value := value.(type) {
	case bool:
		e.boolean(value)
		return t.Kind == schema.AvroBoolean
	case int32:
		e.long(int(value))
		return t.Kind == schema.AvroInt
	case int64:
		e.out = binary.AppendVarint(e.out, value)
		return t.Kind == schema.AvroLong
	case float32:
		e.putFloat(t.Kind, float64(value))
		return t.Kind == schema.AvroFloat
	case float64:
		e.putFloat(t.Kind, value)
		return t.Kind == schema.AvroDouble
	case []byte:
		e.bytes(t.Kind, value)
		fitsFixed := t.Kind == schema.AvroFixed && t.Size == len(value)
		return t.Kind == schema.AvroBytes || fitsFixed
	case string:
		if index := slices.Index(t.Symbols, value); index >= 0 {
			e.long(index)
			return true
		}
		e.bytes(t.Kind, []byte(value))
		return t.Kind == schema.AvroString
	case []any:
		return t.Kind == schema.AvroArray && e.constantArray(t, value, depth+1)
	case map[string]any:
		if t.Kind == schema.AvroMap {
			return e.constantMap(t, value, depth+1)
		}
		return t.Kind == schema.AvroRecord && e.constantRecord(t, value, depth+1)
	}
	return value == nil && t.Kind == schema.AvroNull
}

func (e *avroEncoder) constantArray(t *schema.AvroType, items []any, depth int) bool {
	if len(items) > 0 {
		e.long(len(items))
	}
	for _, item := range items {
		if !e.constant(t.Element, item, depth) {
			return false
		}
	}
	e.long(0)
	return true
}

func (e *avroEncoder) constantMap(t *schema.AvroType, members map[string]any, depth int) bool {
	if len(members) > 0 {
		e.long(len(members))
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		e.bytes(schema.AvroString, []byte(name))
		if !e.constant(t.Element, members[name], depth) {
			return false
		}
	}
	e.long(0)
	return true
}

func (e *avroEncoder) constantRecord(t *schema.AvroType, members map[string]any, depth int) bool {
	for _, field := range t.Fields {
		value, ok := members[field.Name]
		if !ok {
			value = field.Default
		}
		if !e.constant(field.Type, value, depth) {
			return false
		}
	}
	return true
}
