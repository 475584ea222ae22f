package codec

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/korvet-io/korvet/internal/schema"
)

// maxMessageValues bounds the memory of a dynamic message, in which a value takes up to about 500 bytes.
const maxMessageValues = 250_000

var errTooManyValues = fmt.Errorf("the message has more than %d values", maxMessageValues)

// notation is how a message is written in JSON.
type notation uint8

const (
	asObject    notation = iota
	asProtoJSON          // in the special form that Protobuf's JSON mapping gives it
	asWrapped            // as its only field
	asDecimal
	asDate
)

// notationOf does not trust names alone, because a user's descriptor may have the path of a common file.
func notationOf(message protoreflect.MessageDescriptor) notation {
	switch file := message.ParentFile(); file.Path() {
	case "google/protobuf/timestamp.proto", "google/protobuf/duration.proto", "google/protobuf/struct.proto",
		"google/protobuf/field_mask.proto":
		if linked, _ := protoregistry.GlobalFiles.FindFileByPath(file.Path()); linked == file {
			return asProtoJSON
		}
	case "google/protobuf/wrappers.proto":
		if f := message.Fields(); f.Len() == 1 && f.Get(0).Message() == nil && !f.Get(0).IsList() {
			return asWrapped
		}
	case "confluent/type/decimal.proto":
		if hasKinds(message, protoreflect.BytesKind, protoreflect.Uint32Kind, protoreflect.Int32Kind) {
			return asDecimal
		}
	case "google/type/date.proto":
		if hasKinds(message, protoreflect.Int32Kind, protoreflect.Int32Kind, protoreflect.Int32Kind) {
			return asDate
		}
	}
	return asObject
}

// hasKinds reports whether a message has exactly these singular fields.
func hasKinds(message protoreflect.MessageDescriptor, kinds ...protoreflect.Kind) bool {
	fields := message.Fields()
	for i, kind := range kinds {
		if fields.Len() != len(kinds) || fields.Get(i).Kind() != kind || fields.Get(i).IsList() {
			return false
		}
	}
	return true
}

func printProtobuf(w *jsonWriter, s *schema.Schema, e schema.Envelope) error {
	values, err := validateProtobuf(s, e)
	if err != nil {
		return err
	}
	if values > maxMessageValues {
		return errTooManyValues
	}
	descriptor, data, _ := s.Message(e) // validated above
	message := dynamicpb.NewMessage(descriptor)
	if err := (proto.UnmarshalOptions{DiscardUnknown: true, AllowPartial: true}).Unmarshal(data, message); err != nil {
		return err
	}
	w.noDefault = e.NoDefault
	w.message(message)
	return nil
}

// message leaves out the absent fields that track presence. All others have their default.
func (w *jsonWriter) message(m protoreflect.Message) {
	if w.special(m) {
		return
	}
	w.raw("{")
	fields := m.Descriptor().Fields()
	for i := 0; i < fields.Len() && !w.full(); i++ {
		field := fields.Get(i)
		hasDefault := !field.HasPresence() && !slices.Contains(w.noDefault, field)
		if !hasDefault && !m.Has(field) {
			continue
		}
		w.key(string(field.Name()))
		switch value := m.Get(field); {
		case field.IsMap():
			w.entries(field, value.Map())
		case field.IsList():
			w.raw("[")
			for j := 0; j < value.List().Len() && !w.full(); j++ {
				w.separate()
				w.field(field, value.List().Get(j))
			}
			w.raw("]")
		default:
			w.field(field, value)
		}
	}
	w.raw("}")
}

// special writes a message in its own notation. It returns false if there is none, or if the value does not fit it.
func (w *jsonWriter) special(m protoreflect.Message) bool {
	fields := m.Descriptor().Fields()
	get := func(i int) protoreflect.Value { return m.Get(fields.Get(i)) }
	switch notationOf(m.Descriptor()) {
	case asProtoJSON:
		text, err := protojson.Marshal(m.Interface())
		return err == nil && w.compact(text) == nil
	case asWrapped:
		w.field(fields.Get(0), get(0))
		return true
	case asDecimal:
		return w.decimal(get(0).Bytes(), int(get(2).Int()))
	case asDate:
		text := fmt.Sprintf("%04d-%02d-%02d", get(0).Int(), get(1).Int(), get(2).Int())
		if _, err := time.Parse(time.DateOnly, text); err == nil {
			w.string(text)
			return true
		}
	}
	return false
}

func (w *jsonWriter) entries(field protoreflect.FieldDescriptor, entries protoreflect.Map) {
	var keys []protoreflect.MapKey
	for key := range entries.Range {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.String(), b.String()) })
	w.raw("{")
	for i := 0; i < len(keys) && !w.full(); i++ {
		w.key(keys[i].String())
		w.field(field.MapValue(), entries.Get(keys[i]))
	}
	w.raw("}")
}

func (w *jsonWriter) field(field protoreflect.FieldDescriptor, value protoreflect.Value) {
	switch v := value.Interface().(type) {
	case bool:
		w.raw(strconv.FormatBool(v))
	case int32, int64:
		w.int(value.Int())
	case uint32, uint64:
		w.out = strconv.AppendUint(w.out, value.Uint(), 10)
	case float32:
		w.float(float64(v), 32)
	case float64:
		w.float(v, 64)
	case string:
		w.string(v)
	case []byte:
		w.bytes(v)
	case protoreflect.EnumNumber:
		if symbol := field.Enum().Values().ByNumber(v); symbol != nil {
			w.string(string(symbol.Name()))
		} else {
			w.int(int64(v))
		}
	default:
		w.message(value.Message())
	}
}
