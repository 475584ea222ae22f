package codec

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/avrobinary"
)

// avroReader walks Avro's binary encoding. Unless it writes JSON, it allocates nothing for valid data. A value that
// does not fit its logical type is valid, and is written as the underlying type.
type avroReader struct {
	avrobinary.Reader
	steps budget
	json  *jsonWriter // nil to check only
}

// readAvro checks a datum, and writes it to json unless that is nil.
func readAvro(s *schema.Schema, data []byte, json *jsonWriter) error {
	r := avroReader{Reader: avrobinary.NewReader(data), steps: newBudget(s, data), json: json}
	t := s.Avro()
	if t.Kind == schema.AvroBytes { // serializers write these without a length
		r.printBytes(t, data)
		return nil
	}
	if err := r.value(t, 0); err != nil {
		return err
	}
	if r.Len() > 0 {
		return fmt.Errorf("%d bytes follow the end of the data", r.Len())
	}
	return nil
}

func (r *avroReader) text() []byte {
	text := r.Bytes()
	if !utf8.Valid(text) {
		r.Fail(errNotUTF8)
	}
	return text
}

func (r *avroReader) print(text string) {
	if r.json != nil {
		r.json.raw(text)
	}
}

func (r *avroReader) value(t *schema.AvroType, depth int) error {
	switch {
	case !r.steps.spend(1):
		return errTooCostly
	case depth > maxDepth:
		return errTooDeep
	case r.json != nil && r.json.full():
		return errTooLarge
	}
	switch t.Kind {
	case schema.AvroNull:
		r.print("null")
	case schema.AvroBoolean:
		r.print(strconv.FormatBool(r.Bool()))
	case schema.AvroInt:
		r.printInteger(t, r.Int())
	case schema.AvroLong:
		r.printInteger(t, r.Long())
	case schema.AvroFloat:
		r.printFloat(float64(r.Float()), 32)
	case schema.AvroDouble:
		r.printFloat(r.Double(), 64)
	case schema.AvroBytes:
		r.printBytes(t, r.Bytes())
	case schema.AvroFixed:
		r.printBytes(t, r.Fixed(t.Size))
	case schema.AvroString:
		text := r.text()
		if r.json != nil {
			r.json.string(string(text))
		}
	case schema.AvroEnum:
		if i, ok := r.Index(t.Kind, len(t.Symbols)); ok && r.json != nil {
			r.json.string(t.Symbols[i])
		}
	case schema.AvroUnion:
		if i, ok := r.Index(t.Kind, len(t.Branches)); ok {
			return r.value(t.Branches[i], depth)
		}
	case schema.AvroRecord:
		return r.record(t, depth+1)
	case schema.AvroArray:
		return r.blocks(t, "[]", depth+1)
	case schema.AvroMap:
		return r.blocks(t, "{}", depth+1)
	}
	return r.Err()
}

func (r *avroReader) printInteger(t *schema.AvroType, n int64) {
	if r.json == nil {
		return
	}
	if logical, ok := timeTypeOf(t.Logical); ok {
		if text, ok := logical.format(n); ok {
			r.json.string(text)
			return
		}
	}
	r.json.int(n)
}

func (r *avroReader) printFloat(f float64, bits int) {
	if r.json != nil {
		r.json.float(f, bits)
	}
}

func (r *avroReader) printBytes(t *schema.AvroType, data []byte) {
	switch {
	case r.json == nil:
	case t.Logical == "decimal" && r.json.decimal(data, t.Scale):
	case t.Logical == "uuid" && len(data) == len(uuid.Nil):
		r.json.string(uuid.UUID(data).String())
	case t.Logical == "duration" && len(data) == 4*len(durationFields):
		r.json.raw("{")
		for i, name := range durationFields {
			r.json.key(name)
			r.json.int(int64(binary.LittleEndian.Uint32(data[4*i:])))
		}
		r.json.raw("}")
	default:
		r.json.bytes(data)
	}
}

var durationFields = [...]string{"months", "days", "milliseconds"}

func (r *avroReader) record(t *schema.AvroType, depth int) error {
	r.print("{")
	for i := range t.Fields {
		field := &t.Fields[i]
		if r.json != nil {
			r.json.key(field.Name)
		}
		if err := r.value(field.Type, depth); err != nil {
			return inField(field.Name, err)
		}
	}
	r.print("}")
	return nil
}

// blocks reads an array or a map.
func (r *avroReader) blocks(t *schema.AvroType, brackets string, depth int) error {
	r.print(brackets[:1])
	position := 0
	for block := r.Block(); block.Items > 0; block = r.Block() {
		before := r.Len()
		for range block.Items {
			if err := r.item(t, position, depth); err != nil {
				return err
			}
			position++
		}
		if read := before - r.Len(); block.Sized && block.Size != int64(read) {
			return fmt.Errorf("a block states %d bytes, but has %d", block.Size, read)
		}
	}
	r.print(brackets[1:])
	return r.Err()
}

func (r *avroReader) item(t *schema.AvroType, position, depth int) error {
	if t.Kind == schema.AvroArray {
		if r.json != nil {
			r.json.separate()
		}
		if err := r.value(t.Element, depth); err != nil {
			return inItem(position, err)
		}
		return nil
	}
	key := r.text()
	if err := r.Err(); err != nil {
		return inItem(position, err)
	}
	if r.json != nil {
		r.json.key(string(key))
	}
	if err := r.value(t.Element, depth); err != nil {
		return inField(shorten(key), err)
	}
	return nil
}
