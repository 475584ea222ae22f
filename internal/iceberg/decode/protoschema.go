package decode

import (
	"fmt"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
)

// message says how to read one Protobuf message.
type message struct {
	typ    *Type
	fields []protoField
	low    [32]*protoField // the fields by number, for small numbers; high has the others
	high   map[protowire.Number]*protoField
	writer *Writer // nil until a record has this as its outermost message
}

type protoField struct {
	index    int
	number   protowire.Number
	kind     protoreflect.Kind
	wire     protowire.Type
	element  *Type // of one occurrence
	message  *message
	symbols  map[int32][]byte
	oneof    []int // the indexes of the fields of its oneof, including its own
	repeated bool
	isMap    bool
	implicit bool // it has its default value when it is absent, rather than null
}

func (m *message) field(number protowire.Number) *protoField {
	if int(number) < len(m.low) {
		return m.low[number]
	}
	return m.high[number]
}

// protoKinds has the column type of each kind of field.
var protoKinds = map[protoreflect.Kind]datafile.Kind{
	protoreflect.BoolKind:     datafile.Bool,
	protoreflect.EnumKind:     datafile.String,
	protoreflect.Int32Kind:    datafile.Int,
	protoreflect.Sint32Kind:   datafile.Int,
	protoreflect.Sfixed32Kind: datafile.Int,
	protoreflect.Uint32Kind:   datafile.Long,
	protoreflect.Fixed32Kind:  datafile.Long,
	protoreflect.Int64Kind:    datafile.Long,
	protoreflect.Sint64Kind:   datafile.Long,
	protoreflect.Sfixed64Kind: datafile.Long,
	protoreflect.Uint64Kind:   datafile.Decimal,
	protoreflect.Fixed64Kind:  datafile.Decimal,
	protoreflect.FloatKind:    datafile.Float,
	protoreflect.DoubleKind:   datafile.Double,
	protoreflect.StringKind:   datafile.String,
	protoreflect.BytesKind:    datafile.Binary,
	protoreflect.MessageKind:  datafile.Struct,
	protoreflect.GroupKind:    datafile.Struct,
}

// uint64Digits is the precision of the decimal that holds an unsigned 64-bit integer.
const uint64Digits = 20

// compileMessage returns the compiled form of a message, and adds it to known with all messages that it refers to. It
// adds the message before its fields, so that a recursive field refers back to it.
func compileMessage(known map[protoreflect.MessageDescriptor]*message, d protoreflect.MessageDescriptor) *message {
	if m := known[d]; m != nil {
		return m
	}

	n := d.Fields().Len()
	t := &Type{Kind: datafile.Struct, Fields: make([]Field, n), Positional: numberedByPosition(d)}
	m := &message{typ: t, fields: make([]protoField, n), high: map[protowire.Number]*protoField{}}
	known[d] = m

	oneofs := make([][]int, d.Oneofs().Len())
	for i := range n {
		if o := d.Fields().Get(i).ContainingOneof(); o != nil {
			oneofs[o.Index()] = append(oneofs[o.Index()], i)
		}
	}

	generated := fromConnect(d)
	for i := range n {
		f, descriptor := &m.fields[i], d.Fields().Get(i)
		t.Fields[i] = Field{
			Name: string(descriptor.Name()), Number: int(descriptor.Number()), Type: f.compile(known, descriptor),
		}
		if !generated {
			t.Fields[i].Tag = tagOf(descriptor)
		}
		if o := descriptor.ContainingOneof(); o != nil {
			f.oneof = oneofs[o.Index()]
		}
		if int(f.number) < len(m.low) {
			m.low[f.number] = f
		} else {
			m.high[f.number] = f
		}
	}

	if interpreted := wellKnown(d.FullName(), t); interpreted != nil {
		m.typ = interpreted
	}
	return m
}

// compile prepares a field and returns its type.
func (f *protoField) compile(known map[protoreflect.MessageDescriptor]*message, d protoreflect.FieldDescriptor) *Type {
	*f = protoField{
		index: d.Index(), number: d.Number(), kind: d.Kind(), wire: schema.WireType(d.Kind()),
		element: primitive(protoKinds[d.Kind()]), repeated: d.IsList() || d.IsMap(), isMap: d.IsMap(),
		implicit: !d.HasPresence() || d.ContainingMessage().IsMapEntry(),
	}

	switch {
	case d.Message() != nil:
		f.message = compileMessage(known, d.Message())
		f.element = f.message.typ
		if d.Message().FullName() == confluentDecimal && f.element.encoded != nil {
			f.element = fixedScale(schema.FieldParams(d), f.element)
		}
	case d.Enum() != nil:
		f.symbols = map[int32][]byte{}
		for i := d.Enum().Values().Len() - 1; i >= 0; i-- { // the first of a number's aliases wins
			v := d.Enum().Values().Get(i)
			f.symbols[int32(v.Number())] = []byte(v.Name())
		}
	case f.element.Kind == datafile.Decimal:
		f.element.Precision = uint64Digits
	}
	if named := namedByOption(d, f.element); named != nil {
		f.element = named
	}

	switch {
	case d.IsMap():
		return mapOf(f.element.Fields[0].Type, f.element.Fields[1].Type)
	case d.IsList():
		list := listOf(f.element)
		if isConnectMap(d) {
			list.refineAsMap()
		}
		return list
	}
	return f.element
}

const confluentDecimal = "confluent.type.Decimal"

// wellKnown returns the logical type that a well-known message stands for, such as a Timestamp for
// google.protobuf.Timestamp, or nil. A schema may define a message of such a name itself, so the fields are checked
// too. For VariableScaleDecimal and Google's JSON types, wellKnown changes t instead, and returns nil.
func wellKnown(name protoreflect.FullName, t *Type) *Type {
	const integer, long = datafile.Int, datafile.Long
	switch google := name.Parent() == "google.protobuf"; {
	case name == "google.protobuf.Timestamp" && t.hasFields(long, integer):
		return logical(datafile.Timestamp, t, func(c *datafile.Cell) {
			*c = timestampCell(time.Unix(min(max(c.Items[0].Int, 2*MinSeconds), 2*EndSeconds), c.Items[1].Int))
		})
	case name == "google.type.Date" && t.hasFields(integer, integer, integer):
		return logical(datafile.Date, t, func(c *datafile.Cell) {
			*c = parseDate(fmt.Appendf(nil, "%04d-%02d-%02d", c.Items[0].Int, c.Items[1].Int, c.Items[2].Int))
		})
	case name == "google.type.TimeOfDay" && t.hasFields(integer, integer, integer, integer):
		return logical(datafile.String, t, func(c *datafile.Cell) {
			*c = timeCell(c.Items[0].Int*3600+c.Items[1].Int*60+c.Items[2].Int, c.Items[3].Int)
		})
	case name == confluentDecimal && t.hasFields(datafile.Binary, long, integer):
		return numericText(t, func(c *datafile.Cell) { *c = decimalText(c.Items[0].Bytes, c.Items[2].Int) })
	case name.Name() == "VariableScaleDecimal" && t.hasFields(integer, datafile.Binary): // Connect drops its package
		t.refineAsVariableScale()
	case google && (name.Name() == "Struct" || name.Name() == "ListValue" || name.Name() == "Value"):
		t.Union, t.Opaque = true, true
		if i := t.Index("null_value"); i >= 0 {
			t.interpret = func(c *datafile.Cell) { c.Items[i] = datafile.Cell{} }
		}
	case google && len(t.Fields) == 1 && t.Fields[0].Name == "value" && !t.Fields[0].Type.Kind.Nested(): // a wrapper
		wrapper := logical(t.Fields[0].Type.Kind, t, func(c *datafile.Cell) { *c = c.Items[0] })
		wrapper.Precision, wrapper.Scale = t.Fields[0].Type.Precision, t.Fields[0].Type.Scale
		return wrapper
	}
	return nil
}

// fixedScale returns the type of a confluent.type.Decimal whose field has these parameters. That is a Decimal if they
// state a scale that a column can have. Otherwise it is text, the type that wellKnown has given to the message.
func fixedScale(parameters map[string]string, text *Type) *Type {
	scale, err := strconv.Atoi(parameters["scale"])
	precision, unstated := strconv.Atoi(parameters["precision"])
	if unstated != nil {
		precision = datafile.MaxPrecision
	}
	if err != nil || !ValidDecimal(precision, scale) {
		return text
	}

	t := logical(datafile.Decimal, text.encoded, func(c *datafile.Cell) {
		text.interpret(c)
		if c.Valid { // a value may have another scale than its field
			*c = parseDecimal(c.Bytes, precision, scale)
		}
	})
	t.Precision, t.Scale = precision, scale
	return t
}
