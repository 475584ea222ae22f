package schema

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
)

// unfitDefault is the value of a default that does not fit its type. The field still counts as having one.
type unfitDefault struct{}

// defaultConverter gives hidden defaults the Go types of avro.SchemaField.
type defaultConverter struct {
	steps int // bounds the search among the branches of nested unions
}

func (c *defaultConverter) fromText(t *AvroType, text string) any {
	value, _ := DecodeJSON(text) // repairAvroField encoded it
	if converted, ok := c.convert(t, value); ok {
		return converted
	}
	return unfitDefault{}
}

func (c *defaultConverter) convert(t *AvroType, value any) (any, bool) {
	c.steps++
	if c.steps > MaxTotalSize {
		return nil, false
	}
	if t.Kind == AvroUnion {
		for _, branch := range t.Branches {
			if converted, ok := c.convert(branch, value); ok {
				return converted, true
			}
		}
		return nil, false
	}
	switch value := value.(type) {
	case bool:
		return value, t.Kind == AvroBoolean
	case json.Number:
		return numberDefault(t.Kind, string(value))
	case string:
		return stringDefault(t, value)
	case []any:
		return c.array(t, value)
	case map[string]any:
		return c.object(t, value)
	}
	return nil, t.Kind == AvroNull
}

func numberDefault(kind AvroKind, text string) (any, bool) {
	switch kind {
	case AvroInt:
		n, err := strconv.ParseInt(text, 10, 32)
		return int32(n), err == nil
	case AvroLong:
		n, err := strconv.ParseInt(text, 10, 64)
		return n, err == nil
	case AvroFloat:
		f, err := strconv.ParseFloat(text, 32)
		return float32(f), err == nil
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil && kind == AvroDouble
}

func stringDefault(t *AvroType, text string) (any, bool) {
	switch t.Kind {
	case AvroFloat, AvroDouble: // such as "NaN"
		return numberDefault(t.Kind, text)
	case AvroBytes, AvroFixed:
		data := []byte{}
		for _, r := range text {
			if r > math.MaxUint8 {
				return nil, false
			}
			data = append(data, byte(r))
		}
		return data, t.Kind == AvroBytes || len(data) == t.Size
	}
	return text, t.Kind == AvroString || slices.Contains(t.Symbols, text)
}

func (c *defaultConverter) array(t *AvroType, items []any) (any, bool) {
	if t.Kind != AvroArray {
		return nil, false
	}
	converted := []any{}
	for _, item := range items {
		value, ok := c.convert(t.Element, item)
		if !ok {
			return nil, false
		}
		converted = append(converted, value)
	}
	return converted, true
}

func (c *defaultConverter) object(t *AvroType, members map[string]any) (any, bool) {
	types := map[string]*AvroType{}
	switch t.Kind {
	case AvroMap:
		for name := range members {
			types[name] = t.Element
		}
	case AvroRecord:
		for _, field := range t.Fields {
			if _, ok := members[field.Name]; ok {
				types[field.Name] = field.Type
			} else if !field.HasDefault {
				return nil, false
			}
		}
	default:
		return nil, false
	}
	c.steps += len(t.Fields) + len(types)
	converted := map[string]any{}
	for name, memberType := range types {
		value, ok := c.convert(memberType, members[name])
		if !ok {
			return nil, false
		}
		converted[name] = value
	}
	return converted, true
}
