package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/schema"
)

var (
	errUnknownField = errors.New("the schema has no such field")
	errMissingField = errors.New("it is missing and has no default")
	errRepeatedName = errors.New("it appears twice")
)

// avroEncoder converts a JSON document to Avro's binary encoding.
type avroEncoder struct {
	*document
	out      []byte
	steps    budget
	warnings *warnings
}

func encodeAvro(dst []byte, s *schema.Schema, doc *document, found *warnings) ([]byte, error) {
	e := avroEncoder{document: doc, out: dst, steps: newBudget(s, doc.text), warnings: found}
	if t := s.Avro(); t.Kind == schema.AvroBytes { // serializers write these without a length
		data, err := e.binary(t, 0)
		if err != nil {
			return nil, err
		}
		return append(dst, data...), nil
	}
	if err := e.value(s.Avro(), 0); err != nil {
		return nil, err
	}
	return e.out, nil
}

func (e *avroEncoder) long(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func (e *avroEncoder) bytes(t schema.AvroKind, data []byte) {
	if t != schema.AvroFixed {
		e.long(len(data))
	}
	e.out = append(e.out, data...)
}

func (e *avroEncoder) putFloat(kind schema.AvroKind, f float64) {
	if kind == schema.AvroFloat {
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
	} else {
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	}
}

func (e *avroEncoder) boolean(b bool) {
	if b {
		e.out = append(e.out, 1)
	} else {
		e.out = append(e.out, 0)
	}
}

// step returns an error once a limit is reached.
func (e *avroEncoder) step(n int) error {
	if !e.steps.spend(n) {
		return errTooCostly
	}
	if len(e.out) > maxOutput+len(e.text) {
		return errTooLarge
	}
	return nil
}

func (e *avroEncoder) value(t *schema.AvroType, v int32) error {
	if err := e.step(8); err != nil { // a failed branch of a union allocates its error
		return err
	}
	switch kind := e.kind(v); {
	case t.Kind == schema.AvroUnion:
		return e.union(t, v)
	case t.Kind == schema.AvroInt || t.Kind == schema.AvroLong:
		return e.number(t, v)
	case t.Kind == schema.AvroFloat || t.Kind == schema.AvroDouble:
		f, err := e.float(v, bitsOf(t.Kind))
		e.putFloat(t.Kind, f)
		return err
	case t.Kind == schema.AvroBytes || t.Kind == schema.AvroFixed:
		data, err := e.binary(t, v)
		e.bytes(t.Kind, data)
		return err
	case t.Kind == schema.AvroNull && kind == nullToken:
	case t.Kind == schema.AvroBoolean && kind == booleanToken:
		e.boolean(e.source(v)[0] == 't')
	case t.Kind == schema.AvroString && kind == stringToken:
		if t.Logical == "uuid" && uuid.Validate(string(e.scalar(v))) != nil {
			return e.mismatch(v, "a UUID")
		}
		e.bytes(t.Kind, e.scalar(v))
	case t.Kind == schema.AvroEnum && kind == stringToken:
		index := slices.Index(t.Symbols, string(e.scalar(v)))
		if index < 0 {
			return e.mismatch(v, "one of "+shorten(strings.Join(t.Symbols, ", ")))
		}
		e.long(index)
	case t.Kind == schema.AvroRecord && kind == objectToken:
		return e.record(t, v)
	case t.Kind == schema.AvroArray && kind == arrayToken, t.Kind == schema.AvroMap && kind == objectToken:
		return e.collection(t, v)
	default:
		return e.mismatch(v, t.TypeName())
	}
	return nil
}

func bitsOf(kind schema.AvroKind) int {
	if kind == schema.AvroInt || kind == schema.AvroFloat {
		return 32
	}
	return 64
}

func (e *avroEncoder) number(t *schema.AvroType, v int32) error {
	n, err := e.signed(v, bitsOf(t.Kind))
	var warning error
	switch logical, isTime := timeTypeOf(t.Logical); {
	case !isTime:
	case err == nil:
		warning, err = logical.checkNumber(n)
	default:
		written, ok := e.writtenTime(v)
		if ok {
			n, warning, ok = logical.fromWritten(written)
		}
		if !ok {
			return e.mismatch(v, fmt.Sprintf("a %s such as %q", t.Logical, logical.example()))
		}
		err = nil
	}
	e.warnings.add(v, warning)
	e.out = binary.AppendVarint(e.out, n)
	return err
}

// binary returns the content of bytes or a fixed.
func (e *avroEncoder) binary(t *schema.AvroType, v int32) (data []byte, err error) {
	switch t.Logical {
	case "decimal":
		data, err = e.unscaled(t, v)
	case "duration":
		data, err = e.duration(v)
	case "uuid":
		id, err := uuid.ParseBytes(e.scalar(v))
		if err != nil || e.kind(v) != stringToken {
			return nil, e.mismatch(v, "a UUID")
		}
		data = id[:]
	default:
		data, err = e.base64(v)
	}
	if err == nil && t.Kind == schema.AvroFixed && len(data) != t.Size {
		err = fmt.Errorf("expected %d bytes, found %d", t.Size, len(data))
	}
	return data, err
}

func (e *avroEncoder) unscaled(t *schema.AvroType, v int32) ([]byte, error) {
	value, _, err := e.decimal(v)
	if err != nil {
		return nil, err
	}
	data, err := unscaledBytes(value, t.Precision, t.Scale)
	switch {
	case err != nil || t.Size <= len(data):
		return data, err
	case t.Size > maxDecimalDigits:
		return nil, fmt.Errorf("the decimal has more than %d bytes", maxDecimalDigits)
	}
	sign := byte(int8(data[0]) >> 7)
	return append(bytes.Repeat([]byte{sign}, t.Size-len(data)), data...), nil
}

func (e *avroEncoder) duration(v int32) ([]byte, error) {
	if e.kind(v) != objectToken {
		return nil, e.mismatch(v, "an object with months, days and milliseconds")
	}
	data := make([]byte, 4*len(durationFields))
	for name, member := range e.members(v) {
		index, n := slices.Index(durationFields[:], string(name)), e.integer(member)
		switch {
		case index < 0:
			return nil, inField(string(name), errUnknownField)
		case n == nil || n.Sign() < 0 || n.BitLen() > 32:
			return nil, inField(string(name), e.mismatch(member, "an unsigned 32-bit integer"))
		}
		binary.LittleEndian.PutUint32(data[4*index:], uint32(n.Uint64()))
	}
	return data, nil
}

func (e *avroEncoder) record(t *schema.AvroType, v int32) error {
	if err := e.step(len(t.Fields)); err != nil {
		return err
	}
	values := make([]int32, len(t.Fields)) // no member is at 0
	for name, member := range e.members(v) {
		switch i := slices.IndexFunc(t.Fields, func(f schema.AvroField) bool { return f.Name == string(name) }); {
		case i < 0:
			return inField(string(name), errUnknownField)
		case values[i] != 0:
			return inField(string(name), errRepeatedName)
		default:
			values[i] = member
		}
	}
	for i, field := range t.Fields {
		var err error
		if values[i] != 0 {
			err = e.value(field.Type, values[i])
		} else {
			err = e.missing(field)
		}
		if err != nil {
			return inField(field.Name, err)
		}
	}
	return nil
}

func (e *avroEncoder) collection(t *schema.AvroType, v int32) error {
	if n := e.length(v); n > 0 {
		e.long(n)
	}
	if t.Kind == schema.AvroArray {
		for i, item := range e.items(v) {
			if err := e.value(t.Element, item); err != nil {
				return inItem(i, err)
			}
		}
	} else {
		for name, member := range e.members(v) {
			e.bytes(schema.AvroString, name)
			if err := e.value(t.Element, member); err != nil {
				return inField(string(name), err)
			}
		}
	}
	e.long(0)
	return nil
}

// preferredBranches returns the indexes of a union's branches. For text, a time comes last unless the text is exactly
// in its form, so that a string or a more precise time is not passed over.
func (e *avroEncoder) preferredBranches(t *schema.AvroType, v int32) []int {
	var first, last []int
	for i, branch := range t.Branches {
		logical, isTime := timeTypeOf(branch.Logical)
		if isTime && e.kind(v) == stringToken && !logical.holdsExactly(string(e.scalar(v))) {
			last = append(last, i)
		} else {
			first = append(first, i)
		}
	}
	return append(first, last...)
}

// union takes the first branch that accepts the value, and otherwise the one that {"type": value} names.
func (e *avroEncoder) union(t *schema.AvroType, v int32) error {
	start, warned := len(e.out), len(*e.warnings)
	var failures []error
	for _, i := range e.preferredBranches(t, v) {
		branch := t.Branches[i]
		e.long(i)
		err := e.value(branch, v)
		if err == nil || e.step(len(e.out)-start) != nil {
			return err
		}
		e.out = e.out[:start]
		*e.warnings = (*e.warnings)[:warned]
		if branch.Kind != schema.AvroNull {
			failures = append(failures, err)
		}
	}
	var names []string
	tagged := e.kind(v) == objectToken && e.length(v) == 1
	for i, branch := range t.Branches {
		names = append(names, branch.TypeName())
		if tagged && string(e.scalar(v+1)) == names[i] {
			e.long(i)
			return e.value(branch, v+2)
		}
	}
	for _, err := range failures {
		if _, nested := err.(*fieldError); nested || len(failures) == 1 {
			return err
		}
	}
	return e.mismatch(v, "one of "+shorten(strings.Join(names, ", ")))
}
