package codec

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
)

// The bounds of a template.
const (
	maxTemplateBytes = 32 << 10
	maxTemplateDepth = 16
)

// MessageTemplate returns indented JSON with a placeholder for each field, to be edited and encoded. For Protobuf it
// describes the named message, or else the first. It is empty if the schema is too large. Of a JSON schema it meets the
// bounds and common formats, but not patterns, conditions or uniqueItems.
func MessageTemplate(s *schema.Schema, name string, now time.Time) string {
	t := &templater{jsonWriter: jsonWriter{limit: maxTemplateBytes}, schema: s, now: now.UTC().Truncate(time.Second)}
	switch s.Format() {
	case schema.Avro:
		t.avro(s.Avro())
	case schema.JSON:
		t.json(s.JSON())
	default:
		if message, err := FindMessage(s, name); err == nil {
			t.message(message)
		}
	}
	var indented bytes.Buffer
	if t.full() || json.Indent(&indented, t.out, "", "  ") != nil {
		return ""
	}
	return indented.String()
}

type templater struct {
	jsonWriter
	schema *schema.Schema
	now    time.Time
	path   []any // the types that enclose the current value
	gaps   int   // how often null was written for a type that ends
}

// ends reports whether a type must not be written, because it would contain itself or the template is too large.
func (t *templater) ends(node any) bool {
	return t.full() || len(t.path) >= maxTemplateDepth || slices.Contains(t.path, node)
}

// enter returns the function that leaves the type again.
func (t *templater) enter(node any) func() {
	t.path = append(t.path, node)
	return func() { t.path = t.path[:len(t.path)-1] }
}

// gap writes null for a type that ends, which the schema may not allow.
func (t *templater) gap() {
	t.raw("null")
	t.gaps++
}

// optional keeps what write adds only if it has no gap, and reports whether it did. Discarded bytes count towards the
// limit, which therefore also bounds the work.
func (t *templater) optional(write func()) bool {
	start := len(t.out)
	gaps := t.gaps
	write()
	if t.gaps == gaps {
		return true
	}

	t.limit -= len(t.out) - start
	t.out = t.out[:start]
	t.gaps = gaps
	return false
}

func (t *templater) avro(node *schema.AvroType) {
	if t.ends(node) {
		t.gap()
		return
	}
	defer t.enter(node)()
	switch node.Kind {
	case schema.AvroRecord:
		t.raw("{")
		for _, field := range node.Fields {
			t.key(field.Name)
			t.avro(field.Type)
		}
		t.raw("}")
	case schema.AvroArray:
		t.raw("[")
		t.optional(func() { t.avro(node.Element) })
		t.raw("]")
	case schema.AvroMap:
		t.raw("{}")
	case schema.AvroUnion:
		t.avroUnion(node)
	default:
		t.avroScalar(node)
	}
}

// avroUnion prefers a branch other than null, because it shows the field's type.
func (t *templater) avroUnion(node *schema.AvroType) {
	nullable := false
	for _, branch := range node.Branches {
		if branch.Kind == schema.AvroNull {
			nullable = true
			continue
		}
		written := t.optional(func() { t.avro(branch) })
		if written {
			return
		}
	}

	if nullable {
		t.raw("null")
	} else {
		t.gap()
	}
}

func (t *templater) avroScalar(node *schema.AvroType) {
	switch logical, isTime := timeTypeOf(node.Logical); {
	case isTime:
		t.string(t.now.Format(logical.layout))
	case node.Logical == "uuid":
		t.string(uuid.Nil.String())
	case node.Logical == "duration":
		t.raw(`{"` + strings.Join(durationFields[:], `":0,"`) + `":0}`)
	case node.Logical == "decimal":
		t.raw("0")
	case node.Kind == schema.AvroNull:
		t.raw("null")
	case node.Kind == schema.AvroBoolean:
		t.raw("false")
	case node.Kind == schema.AvroEnum && len(node.Symbols) > 0:
		t.string(node.Symbols[0])
	case node.Kind == schema.AvroFixed:
		t.bytes(make([]byte, min(node.Size, maxTemplateBytes)))
	case node.Kind == schema.AvroString, node.Kind == schema.AvroBytes:
		t.string("")
	default:
		t.raw("0")
	}
}

func (t *templater) message(m protoreflect.MessageDescriptor) {
	switch notation := notationOf(m); {
	case t.ends(m):
		t.raw("null")
	case notation == asWrapped:
		t.protobufValue(m.Fields().Get(0))
	case notation == asDecimal:
		t.raw("0")
	case notation == asDate:
		t.string(t.now.Format(time.DateOnly))
	case notation == asProtoJSON && m.Name() == "Timestamp":
		t.string(t.now.Format(time.RFC3339))
	case notation == asProtoJSON:
		special := map[protoreflect.Name]string{"Duration": `"0s"`, "FieldMask": `""`, "ListValue": "[]"}
		if text, ok := special[m.Name()]; ok {
			t.raw(text)
		} else {
			t.raw("{}")
		}
	default:
		t.protobufFields(m)
	}
}

// protobufFields writes only the first field of each oneof.
func (t *templater) protobufFields(m protoreflect.MessageDescriptor) {
	defer t.enter(m)()
	t.raw("{")
	for i := range m.Fields().Len() {
		field := m.Fields().Get(i)
		if oneof := field.ContainingOneof(); oneof != nil && oneof.Fields().Get(0) != field {
			continue
		}
		t.key(string(field.Name()))
		switch {
		case field.IsMap():
			t.raw("{}")
		case field.IsList() && field.Message() != nil && t.ends(field.Message()):
			t.raw("[]")
		case field.IsList():
			t.raw("[")
			t.protobufValue(field)
			t.raw("]")
		default:
			t.protobufValue(field)
		}
	}
	t.raw("}")
}

func (t *templater) protobufValue(field protoreflect.FieldDescriptor) {
	switch kind := field.Kind(); {
	case field.Message() != nil:
		t.message(field.Message())
	case kind == protoreflect.EnumKind && field.Enum().Values().Len() > 0:
		t.string(string(field.Enum().Values().Get(0).Name()))
	case kind == protoreflect.BoolKind:
		t.raw("false")
	case kind == protoreflect.StringKind, kind == protoreflect.BytesKind:
		t.string("")
	default:
		t.raw("0")
	}
}
