package codec

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/korvet-io/korvet/internal/schema"
)

// protobufEncoder fills dynamic messages from a JSON document. As in Protobuf's JSON mapping, it also accepts
// camelCase names, quoted integers, and null for an absent field.
type protobufEncoder struct {
	*document
	warnings *warnings
}

func encodeProtobuf(dst []byte, s *schema.Schema, name string, doc *document, found *warnings) ([]byte, error) {
	descriptor, err := FindMessage(s, name)
	if err != nil {
		return nil, err
	}
	if len(doc.tokens) > 2*maxMessageValues {
		return nil, errTooManyValues
	}
	message := dynamicpb.NewMessage(descriptor)
	if err := (protobufEncoder{doc, found}).message(message, nil, 0); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(s.AppendIndexes(dst, descriptor), message)
}

// FindMessage returns the message of a Protobuf schema with a full or short name, or the first if the name is empty.
func FindMessage(s *schema.Schema, name string) (protoreflect.MessageDescriptor, error) {
	if name == "" {
		return s.MessageAt(nil)
	}
	var found []protoreflect.MessageDescriptor
	for message := range plansOf(s) {
		switch full := message.FullName(); {
		case message.ParentFile() != s.Protobuf() || message.IsMapEntry():
		case string(full) == name || string(full) == string(s.Protobuf().Package())+"."+name:
			return message, nil
		case strings.HasSuffix(string(full), "."+name):
			found = append(found, message)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("the schema has %d messages named %q", len(found), name)
	}
	return found[0], nil
}

// message fills m, which is the value of a field or, if that is nil, the root.
func (e protobufEncoder) message(m protoreflect.Message, field protoreflect.FieldDescriptor, v int32) error {
	descriptor := m.Descriptor()
	switch notation := notationOf(descriptor); {
	case notation == asProtoJSON && protojson.Unmarshal(e.source(v), m.Interface()) == nil:
		return nil
	case e.kind(v) == objectToken:
		proto.Reset(m.Interface())
		return e.object(m, v)
	case notation == asWrapped:
		return e.set(m, descriptor.Fields().Get(0), v)
	case notation == asDecimal:
		return e.setDecimal(m, field, v)
	case notation == asProtoJSON && descriptor.Name() == "Timestamp":
		return e.setTimestamp(m, v)
	case notation == asDate:
		date, ok := e.writtenTime(v)
		if !ok || !date.isDate() {
			return e.mismatch(v, `a date such as "2026-01-31"`)
		}
		for i, n := range []int{date.Year(), int(date.Month()), date.Day()} {
			m.Set(descriptor.Fields().Get(i), protoreflect.ValueOfInt32(int32(n)))
		}
		return nil
	}
	return e.mismatch(v, string(descriptor.FullName()))
}

// setTimestamp reads the spellings that Protobuf's JSON mapping lacks.
func (e protobufEncoder) setTimestamp(m protoreflect.Message, v int32) error {
	written, ok := e.writtenTime(v)
	year := written.UTC().Year()
	if !ok || !written.hasDate || year < 1 || year > 9999 {
		return e.mismatch(v, `a time such as "2026-01-31T08:30:00Z"`)
	}
	if !written.hasZone {
		e.warnings.add(v, errNoZone)
	}
	fields := m.Descriptor().Fields()
	m.Set(fields.ByName("seconds"), protoreflect.ValueOfInt64(written.Unix()))
	m.Set(fields.ByName("nanos"), protoreflect.ValueOfInt32(int32(written.Nanosecond())))
	return nil
}

func (e protobufEncoder) object(m protoreflect.Message, v int32) error {
	fields := m.Descriptor().Fields()
	seen := map[protoreflect.FieldDescriptor]bool{}
	for text, member := range e.members(v) {
		name := string(text)
		field := fields.ByName(protoreflect.Name(name))
		if field == nil {
			field = fields.ByJSONName(name)
		}
		switch {
		case field == nil:
			return inField(name, errUnknownField)
		case seen[field]:
			return inField(name, errRepeatedName)
		}
		seen[field] = true
		holdsNull := field.Message() != nil && field.Message().FullName() == "google.protobuf.Value" && !field.IsList()
		if e.kind(member) == nullToken && !holdsNull {
			continue
		}
		if err := e.set(m, field, member); err != nil {
			return inField(name, err)
		}
	}
	required := m.Descriptor().RequiredNumbers()
	for i := range required.Len() {
		if field := fields.ByNumber(required.Get(i)); !m.Has(field) {
			return inField(string(field.Name()), errRequiredField)
		}
	}
	return nil
}

func (e protobufEncoder) set(m protoreflect.Message, field protoreflect.FieldDescriptor, v int32) error {
	switch oneof := field.ContainingOneof(); {
	case oneof != nil && m.WhichOneof(oneof) != nil:
		return fmt.Errorf("%q of the same oneof is set too", m.WhichOneof(oneof).Name())
	case field.IsMap():
		return e.entries(m.Mutable(field).Map(), field, v)
	case field.IsList() && e.kind(v) != arrayToken:
		return e.mismatch(v, "an array")
	case field.IsList():
		list := m.Mutable(field).List()
		for i, item := range e.items(v) {
			value, err := e.value(field, item)
			if err != nil {
				return inItem(i, err)
			}
			list.Append(value)
		}
		return nil
	}
	value, err := e.value(field, v)
	if err == nil {
		m.Set(field, value)
	}
	return err
}

func (e protobufEncoder) entries(entries protoreflect.Map, field protoreflect.FieldDescriptor, v int32) error {
	if e.kind(v) != objectToken {
		return e.mismatch(v, "an object")
	}
	for name, member := range e.members(v) {
		key, errKey := e.value(field.MapKey(), member-1)
		value, err := e.value(field.MapValue(), member)
		if errKey != nil {
			err = fmt.Errorf("invalid key: %w", errKey)
		}
		if err != nil {
			return inField(string(name), err)
		}
		entries.Set(key.MapKey(), value)
	}
	return nil
}

func (e protobufEncoder) value(field protoreflect.FieldDescriptor, v int32) (protoreflect.Value, error) {
	if field.Message() != nil {
		m := dynamicpb.NewMessage(field.Message())
		return protoreflect.ValueOfMessage(m), e.message(m, field, v)
	}
	text := string(e.scalar(v))
	if n := e.integer(v); n != nil {
		text = n.String()
	}
	value, err := e.primitive(field, v, text)
	if err != nil {
		expected := field.Kind().String()
		switch field.Kind() {
		case protoreflect.EnumKind:
			expected = "a value of " + string(field.Enum().FullName())
		case protoreflect.BytesKind:
			expected = "bytes in base64"
		}
		return protoreflect.Value{}, e.mismatch(v, expected)
	}
	return protoreflect.ValueOf(value), nil
}

var errOtherType = errors.New("the value is of another type")

func (e protobufEncoder) primitive(field protoreflect.FieldDescriptor, v int32, text string) (any, error) {
	switch field.Kind() {
	case protoreflect.BoolKind:
		if text == "true" || text == "false" {
			return text == "true", nil
		}
	case protoreflect.StringKind:
		if e.kind(v) == stringToken {
			return text, nil
		}
	case protoreflect.BytesKind:
		return e.base64(v)
	case protoreflect.FloatKind:
		f, err := e.float(v, 32)
		return float32(f), err
	case protoreflect.DoubleKind:
		return e.float(v, 64)
	case protoreflect.EnumKind:
		if symbol := field.Enum().Values().ByName(protoreflect.Name(text)); symbol != nil {
			return symbol.Number(), nil
		}
		n, err := e.signed(v, 32)
		return protoreflect.EnumNumber(n), err
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		n, err := strconv.ParseInt(text, 10, 32)
		return int32(n), err
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		n, err := strconv.ParseUint(text, 10, 32)
		return uint32(n), err
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return strconv.ParseUint(text, 10, 64)
	default:
		return strconv.ParseInt(text, 10, 64)
	}
	return nil, errOtherType
}

// setDecimal uses the scale that the field states, and otherwise the one that the number was written with.
func (e protobufEncoder) setDecimal(m protoreflect.Message, field protoreflect.FieldDescriptor, v int32) error {
	value, scale, err := e.decimal(v)
	if err != nil {
		return err
	}
	var precision int
	if field != nil {
		params := schema.FieldParams(field)
		precision, _ = strconv.Atoi(params["precision"]) // 0 if there is none
		if stated, err := strconv.Atoi(params["scale"]); err == nil {
			scale = stated
		}
	}
	data, err := unscaledBytes(value, precision, scale)
	if err != nil {
		return err
	}
	fields := m.Descriptor().Fields()
	m.Set(fields.Get(0), protoreflect.ValueOfBytes(data))
	m.Set(fields.Get(1), protoreflect.ValueOfUint32(uint32(max(precision, 0))))
	m.Set(fields.Get(2), protoreflect.ValueOfInt32(int32(scale)))
	return nil
}
