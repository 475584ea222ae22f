package codec

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
)

var (
	errTruncated     = errors.New("the data ends too early")
	errVarint        = errors.New("the integer has more than 64 bits")
	errTag           = errors.New("a field's tag is invalid")
	errRequiredField = errors.New("it is required, but missing")
	errInexact       = errors.New("the schema cannot have written it")
)

// messagePlan is what checking needs of a message's descriptor, which is slow to query.
type messagePlan struct {
	fields     []fieldPlan // sorted by number
	required   int
	extensions protoreflect.FieldRanges
}

type fieldPlan struct {
	number   protowire.Number
	name     string
	wire     protowire.Type
	kind     protoreflect.Kind
	enum     protoreflect.EnumDescriptor
	packable bool
	text     bool // must be UTF-8
	required int  // its position among the required fields, counted from 1
	message  *messagePlan
}

type messagePlans map[protoreflect.MessageDescriptor]*messagePlan

type plansKey struct{}

func plansOf(s *schema.Schema) messagePlans {
	return s.Plan(plansKey{}, func() any {
		plans := messagePlans{}
		plans.addAll(s.Protobuf().Messages())
		return plans
	}).(messagePlans)
}

func (plans messagePlans) addAll(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		plans.add(messages.Get(i))
		plans.addAll(messages.Get(i).Messages())
	}
}

func (plans messagePlans) add(message protoreflect.MessageDescriptor) *messagePlan {
	if message == nil || plans[message] != nil {
		return plans[message]
	}
	p := &messagePlan{extensions: message.ExtensionRanges()}
	plans[message] = p
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		f := fieldPlan{
			number: field.Number(), name: string(field.Name()), wire: schema.WireType(field.Kind()),
			text:    field.Kind() == protoreflect.StringKind && field.Syntax() != protoreflect.Proto2,
			message: plans.add(field.Message()), kind: field.Kind(), enum: field.Enum(),
		}
		f.packable = field.IsList() && f.wire != protowire.BytesType && f.message == nil
		if field.Cardinality() == protoreflect.Required {
			p.required++
			f.required = p.required
		}
		p.fields = append(p.fields, f)
	}
	slices.SortFunc(p.fields, func(a, b fieldPlan) int { return int(a.number - b.number) })
	return p
}

// field returns nil for an unknown number.
func (p *messagePlan) field(number protowire.Number) *fieldPlan {
	if i := int(number) - 1; i < len(p.fields) && p.fields[i].number == number {
		return &p.fields[i]
	}
	i, ok := slices.BinarySearchFunc(p.fields, number, func(f fieldPlan, n protowire.Number) int {
		return int(f.number - n)
	})
	if !ok {
		return nil
	}
	return &p.fields[i]
}

// protobufChecker accepts unknown fields, as every Protobuf parser does, but not a known field of another wire type.
type protobufChecker struct {
	values int  // seen so far
	exact  bool // see MatchesExactly
}

// validateProtobuf also returns how many values the data has.
func validateProtobuf(s *schema.Schema, e schema.Envelope) (values int, err error) {
	var c protobufChecker
	err = c.check(s, e)
	return c.values, err
}

func (c *protobufChecker) check(s *schema.Schema, e schema.Envelope) error {
	message, data, err := s.Message(e)
	if err != nil {
		return err
	}
	_, err = c.message(plansOf(s)[message], data, 0, 0)
	return err
}

// message checks all of data or, if group is not 0, up to that group's end. It returns the rest.
func (c *protobufChecker) message(p *messagePlan, data []byte, group protowire.Number, depth int) ([]byte, error) {
	if depth > maxDepth {
		return nil, errTooDeep
	}
	seen := make([]bool, 64)
	if p.required >= len(seen) {
		seen = make([]bool, p.required+1)
	}
	for len(data) > 0 || group != 0 {
		number, wire, size := protowire.ConsumeTag(data)
		if size < 0 || number > protowire.MaxValidNumber {
			return nil, errTag
		}
		data = data[size:]
		if wire == protowire.EndGroupType && number == group {
			break
		}
		f := p.field(number)
		if f == nil {
			if c.exact && !p.extensions.Has(number) {
				return nil, errInexact
			}
			size = protowire.ConsumeFieldValue(number, wire, data)
			if size < 0 {
				return nil, fmt.Errorf("the unknown field %d is malformed", number)
			}
			data = data[size:]
			continue
		}
		var err error
		data, err = c.field(f, wire, data, depth)
		if err != nil {
			return nil, inField(f.name, err)
		}
		seen[f.required] = true
	}
	if missing := slices.Index(seen[1:p.required+1], false) + 1; missing > 0 {
		i := slices.IndexFunc(p.fields, func(f fieldPlan) bool { return f.required == missing })
		return nil, inField(p.fields[i].name, errRequiredField)
	}
	return data, nil
}

func (c *protobufChecker) field(f *fieldPlan, wire protowire.Type, data []byte, depth int) ([]byte, error) {
	c.values++
	switch {
	case wire != f.wire && (wire != protowire.BytesType || !f.packable):
		return nil, fmt.Errorf("its wire type is %d, but the schema's is %d", wire, f.wire)
	case wire == protowire.StartGroupType:
		return c.message(f.message, data, f.number, depth+1)
	case wire != protowire.BytesType:
		return c.number(f, data)
	}
	content, size := protowire.ConsumeBytes(data)
	var err error
	switch {
	case size < 0:
		return nil, errTruncated
	case f.text && !utf8.Valid(content):
		return nil, errNotUTF8
	case f.message != nil:
		_, err = c.message(f.message, content, 0, depth+1)
	case f.packable:
		for ; len(content) > 0; c.values++ {
			content, err = c.number(f, content)
		}
	}
	return data[size:], err
}

// number checks one value of a numeric field, and returns the rest.
func (c *protobufChecker) number(f *fieldPlan, data []byte) ([]byte, error) {
	if c.exact && f.wire == protowire.VarintType {
		value, _ := protowire.ConsumeVarint(data)
		if !f.holds(value) {
			return nil, errInexact
		}
	}
	return skipNumber(f.wire, data)
}

// holds reports whether a varint is a value of the field's type. A parser would cut off any other.
func (f *fieldPlan) holds(value uint64) bool {
	isInt32 := int64(value) == int64(int32(value))
	switch f.kind {
	case protoreflect.BoolKind:
		return value <= 1
	case protoreflect.Int32Kind:
		return isInt32
	case protoreflect.Uint32Kind, protoreflect.Sint32Kind:
		return value <= math.MaxUint32
	case protoreflect.EnumKind:
		return isInt32 && f.enum.Values().ByNumber(protoreflect.EnumNumber(value)) != nil
	}
	return true
}

func skipNumber(wire protowire.Type, data []byte) ([]byte, error) {
	size := 8
	switch wire {
	case protowire.VarintType:
		_, size = protowire.ConsumeVarint(data)
		if size < 0 && len(data) >= 10 {
			return nil, errVarint
		}
	case protowire.Fixed32Type:
		size = 4
	}
	if size < 0 || size > len(data) {
		return nil, errTruncated
	}
	return data[size:], nil
}
