package codec

import (
	"cmp"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
)

// Kinds is a set of the kinds of JSON values. It tells a caller with untyped text, such as CSV, how to write a value.
// It is empty if the schema does not say.
type Kinds uint8

// The kinds.
const (
	Null    Kinds = 1 << iota
	Boolean       // true or false
	Number        // also a decimal
	Time          // a string with a date or time, which is stored as a number
	Text          // any string, including the empty one
	Symbol        // a string of a certain form, such as an enum's symbol
	Nested        // an object or an array
)

// Has reports whether the sets have a kind in common.
func (k Kinds) Has(other Kinds) bool { return k&other != 0 }

// Accepts returns the kinds that Encode takes for a top-level field, or for the whole value if field is "".
func (e Encoder) Accepts(field string) Kinds {
	switch e.Schema.Format() {
	case schema.Avro:
		return avroKinds(e.Schema.Avro(), field)
	case schema.JSON:
		return jsonKinds(e.Schema.JSON(), field)
	}

	message, err := FindMessage(e.Schema, e.Message)
	if err != nil || field == "" { // Encode reports the error.
		return Nested
	}
	fields := message.Fields()
	return protobufKinds(cmp.Or(fields.ByName(protoreflect.Name(field)), fields.ByJSONName(field)))
}

func avroKinds(t *schema.AvroType, field string) (kinds Kinds) {
	for _, branch := range t.Branches {
		kinds |= avroKinds(branch, field)
	}
	for _, f := range t.Fields {
		if field != "" && f.Name == field {
			return avroKinds(f.Type, "")
		}
	}

	_, isTime := timeTypeOf(t.Logical)
	switch {
	case field != "", t.Kind == schema.AvroUnion:
		return kinds
	case isTime:
		return Number | Time
	case t.Logical == "decimal":
		return Number
	case t.Logical == "duration":
		return Nested
	}

	switch t.Kind {
	case schema.AvroNull:
		return Null
	case schema.AvroBoolean:
		return Boolean
	case schema.AvroInt, schema.AvroLong, schema.AvroFloat, schema.AvroDouble:
		return Number
	case schema.AvroString, schema.AvroBytes:
		return Text
	case schema.AvroEnum, schema.AvroFixed:
		return Symbol
	}
	return Nested
}

// protobufKinds always includes Null, which leaves a field out.
func protobufKinds(field protoreflect.FieldDescriptor) Kinds {
	switch {
	case field == nil:
		return 0
	case field.IsList(), field.IsMap():
		return Null | Nested
	case field.Kind() == protoreflect.BoolKind:
		return Null | Boolean
	case field.Kind() == protoreflect.StringKind, field.Kind() == protoreflect.BytesKind:
		return Null | Text
	case field.Kind() == protoreflect.EnumKind:
		return Null | Number | Symbol
	case field.Message() == nil, notationOf(field.Message()) == asDecimal:
		return Null | Number
	case notationOf(field.Message()) == asWrapped:
		return protobufKinds(field.Message().Fields().Get(0))
	}
	return Null | Nested | Symbol
}

var kindsByJSONType = map[string]Kinds{
	"null": Null, "boolean": Boolean, "integer": Number, "number": Number, "string": Text, "object": Nested, "array": Nested,
}

func jsonKinds(node *jsonschema.Schema, field string) (kinds Kinds) {
	for _, part := range appendAlternatives(nil, node) {
		switch {
		case field != "":
			others, _ := part.AdditionalProperties.(*jsonschema.Schema)
			kinds |= jsonKinds(cmp.Or(part.Properties[field], others), "")
		case part.Const != nil:
			kinds |= kindOfConstant(*part.Const)
		case part.Enum != nil:
			for _, value := range part.Enum.Values {
				kinds |= kindOfConstant(value)
			}
		case part.Types != nil:
			for _, name := range part.Types.ToStrings() {
				kinds |= kindsByJSONType[name]
			}
		}
	}

	if field != "" && kinds.Has(Text) && !isRequired(node, field) {
		return kinds&^Text | Symbol // An empty string might break a pattern, and the field can be left out instead.
	}
	return kinds
}

func isRequired(node *jsonschema.Schema, field string) bool {
	return slices.ContainsFunc(appendAlternatives(nil, node), func(part *jsonschema.Schema) bool {
		return slices.Contains(part.Required, field)
	})
}

func kindOfConstant(value any) Kinds {
	switch value.(type) {
	case nil:
		return Null
	case bool:
		return Boolean
	case string:
		return Symbol
	case []any, map[string]any:
		return Nested
	}
	return Number
}

// appendAlternatives adds a schema and all that may apply to the same value.
func appendAlternatives(parts []*jsonschema.Schema, node *jsonschema.Schema) []*jsonschema.Schema {
	if node == nil || slices.Contains(parts, node) {
		return parts
	}

	parts = append(parts, node)
	single := []*jsonschema.Schema{node.Ref, node.Then, node.Else}
	for _, part := range slices.Concat(single, node.AllOf, node.AnyOf, node.OneOf) {
		parts = appendAlternatives(parts, part)
	}
	return parts
}
