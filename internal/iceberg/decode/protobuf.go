package decode

import (
	"math"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// protobuf decodes a message into d.root, and reports whether the data is valid. noDefault is
// schema.Envelope.NoDefault.
func (d *Decoder) protobuf(
	m *message, descriptor protoreflect.MessageDescriptor, noDefault []protoreflect.FieldDescriptor, data []byte,
) bool {
	_, ok := d.message(m, data, &d.root, 0, 0)
	dropDefaults(m, descriptor, noDefault, &d.root)
	d.complete(m, m.typ, &d.root)
	return ok
}

// message reads encoded fields into the cell of a Struct. It keeps the fields that the cell already has, because
// Protobuf merges the occurrences of a message. If group is not 0, it stops at that group's end tag and returns the
// remaining data.
func (d *Decoder) message(
	m *message, data []byte, c *datafile.Cell, group protowire.Number, depth int,
) (rest []byte, ok bool) {
	if !c.Valid {
		c.Items, c.Valid = d.Take(len(m.fields))
	}
	if !c.Valid || depth > maxDepth {
		return nil, false
	}

	for len(data) > 0 {
		number, wire, n := protowire.ConsumeTag(data)
		if n < 0 {
			return nil, false
		}
		data = data[n:]
		if wire == protowire.EndGroupType {
			return data, number == group
		}

		f := m.field(number)
		if f == nil {
			n = protowire.ConsumeFieldValue(number, wire, data)
			if n < 0 {
				return nil, false
			}
			data = data[n:]
			d.skipped = true
			continue
		}

		for _, other := range f.oneof {
			if other != f.index {
				d.overwrite(&c.Items[other])
				c.Items[other] = datafile.Cell{}
			}
		}
		data, ok = d.field(f, wire, data, &c.Items[f.index], depth)
		if !ok {
			return nil, false
		}
	}
	return nil, group == 0
}

// overwrite is called before a cell is replaced, because its field occurs again or another field of its oneof follows.
// If the cell has a value, the result then lacks a part of the data, and is not Exact.
func (d *Decoder) overwrite(c *datafile.Cell) {
	if c.Valid || c.Lost {
		d.skipped = true
	}
}

// field reads one occurrence of a field.
func (d *Decoder) field(
	f *protoField, wire protowire.Type, data []byte, c *datafile.Cell, depth int,
) (rest []byte, ok bool) {
	if f.repeated && wire == protowire.BytesType && f.wire != wire && f.message == nil {
		return d.packed(f, data, c)
	}
	if wire != f.wire {
		return nil, false
	}

	if f.repeated {
		entry, ok := d.Extend(c, 1)
		if !ok {
			return nil, false
		}
		c = &entry[0]
	}

	switch {
	case f.message == nil:
		d.overwrite(c)
		return f.primitive(data, c)
	case wire == protowire.StartGroupType:
		return d.message(f.message, data, c, f.number, depth+1)
	}

	body, n := protowire.ConsumeBytes(data)
	if n < 0 {
		return nil, false
	}
	_, ok = d.message(f.message, body, c, 0, depth+1)
	return data[n:], ok
}

func (d *Decoder) packed(f *protoField, data []byte, c *datafile.Cell) (rest []byte, ok bool) {
	body, n := protowire.ConsumeBytes(data)
	if n < 0 {
		return nil, false
	}

	for len(body) > 0 {
		entry, ok := d.Extend(c, 1)
		if ok {
			body, ok = f.primitive(body, &entry[0])
		}
		if !ok {
			return nil, false
		}
	}
	return data[n:], true
}

func (f *protoField) primitive(data []byte, c *datafile.Cell) (rest []byte, ok bool) {
	var v uint64
	var n int
	c.Valid = true
	switch f.wire {
	case protowire.VarintType:
		v, n = protowire.ConsumeVarint(data)
	case protowire.Fixed64Type:
		v, n = protowire.ConsumeFixed64(data)
	case protowire.Fixed32Type:
		var low uint32
		low, n = protowire.ConsumeFixed32(data)
		v = uint64(low)
	default:
		c.Bytes, n = protowire.ConsumeBytes(data)
	}
	if n < 0 {
		return nil, false
	}

	f.set(c, v)
	return data[n:], true
}

// set stores a field's value in its cell. v is the number from the wire. For a string or bytes, the cell already has
// them.
func (f *protoField) set(c *datafile.Cell, v uint64) {
	switch f.kind {
	case protoreflect.BoolKind:
		c.Int = int64(min(v, 1))
		c.Inexact = v > 1
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		c.Int = int64(int32(v))
		c.Inexact = exceedsInt32(v)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		c.Int = int64(uint32(v))
		c.Inexact = v > math.MaxUint32
	case protoreflect.Sint32Kind:
		c.Int = protowire.DecodeZigZag(v & math.MaxUint32)
		c.Inexact = v > math.MaxUint32
	case protoreflect.Sint64Kind:
		c.Int = protowire.DecodeZigZag(v)
	case protoreflect.FloatKind:
		setFloat(c, float64(math.Float32frombits(uint32(v))))
	case protoreflect.DoubleKind:
		setFloat(c, math.Float64frombits(v))
	case protoreflect.StringKind:
		setString(c, c.Bytes)
	case protoreflect.EnumKind:
		c.Bytes = f.symbols[int32(v)]
		c.Inexact = exceedsInt32(v)
		if c.Bytes == nil {
			c.Bytes = strconv.AppendInt(nil, int64(int32(v)), 10)
		}
	default:
		c.Int = int64(v)
	}
}

func exceedsInt32(v uint64) bool { return v > math.MaxUint32 && int64(v) != int64(int32(v)) }

// complete sets the defaults of a message's absent fields, and interprets its maps and logical types. as is the type of
// the message in its place, which a field's options can change. complete runs only after the whole record is read,
// because a later occurrence of a message may still add fields to it.
func (d *Decoder) complete(m *message, as *Type, c *datafile.Cell) {
	if !c.Valid {
		return
	}

	for i := range m.fields {
		switch f, item := &m.fields[i], &c.Items[i]; {
		case f.repeated:
			d.completeRepeated(f, item)
		case f.message != nil:
			if !item.Valid && f.implicit {
				item.Items, item.Valid = d.Take(len(f.message.fields))
			}
			d.complete(f.message, f.element, item)
		case f.implicit && !item.Valid && !item.Lost:
			item.Valid = true
			f.set(item, 0)
			f.element.finish(item)
		default:
			f.element.finish(item)
		}
	}
	as.finish(c)
}

func (d *Decoder) completeRepeated(f *protoField, c *datafile.Cell) {
	c.Valid = true
	if f.message == nil {
		for i := range c.Items {
			f.element.finish(&c.Items[i])
		}
		return
	}
	for i := range c.Items {
		d.complete(f.message, f.element, &c.Items[i])
	}
	if f.isMap {
		d.flattenEntries(c, c)
	}
}
