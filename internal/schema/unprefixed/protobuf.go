package unprefixed

import (
	"bytes"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// Messages returns the messages of a schema that records may have: the one with a name or, if that is empty, those of
// the file's top level that no other contains. Only a Protobuf schema has any.
func Messages(s *schema.Schema, name string) []protoreflect.MessageDescriptor {
	if s.Format() != schema.Protobuf {
		return nil
	}
	if name != "" {
		message, err := codec.FindMessage(s, name)
		if err != nil {
			return nil
		}
		return []protoreflect.MessageDescriptor{message}
	}

	var all []protoreflect.MessageDescriptor
	contained := map[protoreflect.MessageDescriptor]bool{}
	for i := range s.Protobuf().Messages().Len() {
		message := s.Protobuf().Messages().Get(i)
		all = append(all, message)
		markContained(contained, message, message)
	}

	outermost := slices.DeleteFunc(slices.Clone(all), func(m protoreflect.MessageDescriptor) bool { return contained[m] })
	if len(outermost) == 0 { // They contain each other.
		return all
	}
	return outermost
}

// markContained marks the types of the fields of m, which is top or is declared within it.
func markContained(contained map[protoreflect.MessageDescriptor]bool, top, m protoreflect.MessageDescriptor) {
	for i := range m.Fields().Len() {
		if inner := m.Fields().Get(i).Message(); inner != nil && inner != top {
			contained[inner] = true
		}
	}
	for i := range m.Messages().Len() {
		markContained(contained, top, m.Messages().Get(i))
	}
}

// protobufComparison walks two messages in step.
type protobufComparison struct {
	comparison
	seen map[[2]protoreflect.MessageDescriptor]bool
}

func compareProtobuf(earlier, later protoreflect.MessageDescriptor) comparison {
	c := protobufComparison{seen: map[[2]protoreflect.MessageDescriptor]bool{}}
	c.messages(earlier, later)
	return c.comparison
}

func (c *protobufComparison) messages(earlier, later protoreflect.MessageDescriptor) {
	pair := [2]protoreflect.MessageDescriptor{earlier, later}
	if c.seen[pair] {
		return
	}
	c.seen[pair] = true

	for i := range earlier.Fields().Len() {
		a := earlier.Fields().Get(i)
		b := later.Fields().ByNumber(a.Number())
		if !keepsDefault(a, b) {
			c.difference = max(c.difference, dropsDefaults)
			c.noDefault = append(c.noDefault, a)
		}

		switch {
		case b == nil || !shareWireType(a, b):
		case !sameField(a, b):
			c.difference = conflicts
		case a.Message() != nil:
			c.messages(a.Message(), b.Message())
		}
	}
}

// keepsDefault reports whether what a field's absence means is also true if another version wrote the data. other is
// that version's field with the same number, or nil.
func keepsDefault(field, other protoreflect.FieldDescriptor) bool {
	if field.HasPresence() || field.Cardinality() == protoreflect.Repeated {
		return true
	}
	return other != nil && !other.HasPresence() && sameField(field, other)
}

func shareWireType(a, b protoreflect.FieldDescriptor) bool {
	delimited := func(f protoreflect.FieldDescriptor) bool {
		return f.IsList() || schema.WireType(f.Kind()) == protowire.BytesType
	}
	return schema.WireType(a.Kind()) == schema.WireType(b.Kind()) || (delimited(a) && delimited(b))
}

// widest maps the kinds whose values are encoded like those of a wider kind.
func widest(kind protoreflect.Kind) protoreflect.Kind {
	switch kind {
	case protoreflect.Int32Kind:
		return protoreflect.Int64Kind
	case protoreflect.Uint32Kind:
		return protoreflect.Uint64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	}
	return kind
}

// sameField reports whether two fields with one number mean the same, apart from the fields of their messages.
func sameField(a, b protoreflect.FieldDescriptor) bool {
	sameType := widest(a.Kind()) == widest(b.Kind()) && a.IsList() == b.IsList() && a.IsMap() == b.IsMap()
	switch {
	case a.Name() != b.Name() || !sameType || !sameConnectType(a, b):
		return false
	case a.Enum() != nil:
		return sameSymbols(a.Enum().Values(), b.Enum().Values())
	case a.Message() == nil:
		return true
	case a.Message().FullName() == "confluent.type.Decimal": // An option may state the scale.
		return b.Message().FullName() == a.Message().FullName() && bytes.Equal(options(a), options(b))
	}

	// A Timestamp and a Duration, for example, have the same fields.
	first, second := string(a.Message().FullName()), string(b.Message().FullName())
	wellKnown := strings.HasPrefix(first, "google.") || strings.HasPrefix(second, "google.")
	return first == second || !wellKnown
}

// sameConnectType compares Kafka Connect's logical types, which give a number its unit or scale.
func sameConnectType(a, b protoreflect.FieldDescriptor) bool {
	first, second := schema.FieldParams(a), schema.FieldParams(b)
	return first["connect.name"] == second["connect.name"] && first["scale"] == second["scale"]
}

func options(f protoreflect.FieldDescriptor) []byte {
	encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(f.Options()) // Compiled options always encode.
	return encoded
}

func sameSymbols(a, b protoreflect.EnumValueDescriptors) bool {
	for i := range a.Len() {
		number := a.Get(i).Number()
		if other := b.ByNumber(number); other != nil && other.Name() != a.ByNumber(number).Name() {
			return false
		}
	}
	return true
}

// sameFields reports whether two messages give the same meaning to each field of some data. Both must read it exactly,
// which also bounds its depth.
func sameFields(first, second protoreflect.MessageDescriptor, data []byte) bool {
	for len(data) > 0 {
		number, wire, tagSize := protowire.ConsumeTag(data)
		value := data[tagSize:]
		data = value[protowire.ConsumeFieldValue(number, wire, value):]

		a, b := first.Fields().ByNumber(number), second.Fields().ByNumber(number)
		if a == nil || b == nil { // It is an extension.
			if a != b {
				return false
			}
			continue
		}
		if !sameField(a, b) {
			return false
		}
		if a.Message() != nil && !sameFields(a.Message(), b.Message(), content(number, wire, value)) {
			return false
		}
	}
	return true
}

// content returns the fields of the message or group at the start of value.
func content(number protowire.Number, wire protowire.Type, value []byte) (fields []byte) {
	if wire == protowire.StartGroupType {
		fields, _ = protowire.ConsumeGroup(number, value)
	} else {
		fields, _ = protowire.ConsumeBytes(value)
	}
	return fields
}
