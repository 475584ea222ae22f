package schema

import (
	"encoding/binary"
	"errors"
	"slices"
	"strconv"

	"github.com/google/uuid"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// ID names a schema by its number or, if GUID is not zero, by that. It can be a map's key.
type ID struct {
	Number int32
	GUID   uuid.UUID
}

// String returns the number or the GUID.
func (id ID) String() string {
	if id.GUID != uuid.Nil {
		return id.GUID.String()
	}
	return strconv.Itoa(int(id.Number))
}

// Part is the key or the value of a record.
type Part string

// The parts.
const (
	Key   Part = "key"
	Value Part = "value"
)

// Header returns the name of the record header that may hold the part's schema id.
func (p Part) Header() string {
	if p == Key {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// Subject returns the subject under which serializers register the part's schemas by default.
func (p Part) Subject(topic string) string { return topic + "-" + string(p) }

const (
	magicNumber = 0
	magicGUID   = 1
)

// ErrNoID means that a key or value is not in the wire format.
var ErrNoID = errors.New("no schema id at the start or in a header")

var errIndexes = errors.New("invalid Protobuf message indexes")

// Envelope is a key or value in Confluent's wire format. Its slices alias the record.
type Envelope struct {
	ID ID
	// Payload is the encoded data of an Avro or JSON schema. For Protobuf, call Schema.Message.
	Payload []byte
	// NoDefault lists Protobuf fields that have no value if they are absent, because the writer may not have had them.
	NoDefault []protoreflect.FieldDescriptor
	// indexes is what follows the id in a header.
	indexes  []byte
	inHeader bool
	message  protoreflect.MessageDescriptor // set if the data has no indexes
}

// WithoutPrefix returns the envelope of data that does not name its schema. message is nil unless that is Protobuf.
func WithoutPrefix(id ID, message protoreflect.MessageDescriptor, data []byte) Envelope {
	return Envelope{ID: id, Payload: data, message: message}
}

// Parse finds the schema id of a key or value that is not null. headers is the record's header section, as in
// record.Record. The only error is ErrNoID. Parse does not allocate.
func Parse(part Part, data, headers []byte) (Envelope, error) {
	if len(headers) == 0 {
		return ParseWithHeader(data, nil)
	}
	return ParseWithHeader(data, LastHeader(headers, part.Header()))
}

// ParseWithHeader is Parse for a caller that has the value of the last Part.Header, or nil if there is none.
func ParseWithHeader(data, header []byte) (Envelope, error) {
	e := Envelope{inHeader: header != nil}
	prefix := data
	if e.inHeader {
		prefix = header
	}
	switch {
	case len(prefix) >= 5 && prefix[0] == magicNumber:
		e.ID.Number, e.Payload = int32(binary.BigEndian.Uint32(prefix[1:])), prefix[5:]
	case len(prefix) >= 17 && prefix[0] == magicGUID:
		e.ID.GUID, e.Payload = uuid.UUID(prefix[1:17]), prefix[17:]
	default:
		return Envelope{}, ErrNoID
	}
	if e.inHeader {
		e.indexes, e.Payload = e.Payload, data
	}
	return e, nil
}

// LastHeader returns the value of the last header with a name in a record's header section, or nil.
func LastHeader(section []byte, name string) (found []byte) {
	count, n := binary.Varint(section)
	if n <= 0 {
		return nil
	}
	section = section[n:]
	for ; count > 0; count-- {
		var pair [2][]byte
		for i := range pair {
			size, n := binary.Varint(section)
			if n <= 0 || size > int64(len(section)-n) {
				return found
			}
			section = section[n:]
			if size >= 0 {
				pair[i], section = section[:size], section[size:]
			}
		}
		if string(pair[0]) == name {
			found = pair[1]
		}
	}
	return found
}

// Message returns the message type that an envelope selects in a Protobuf schema, and the encoded message.
func (s *Schema) Message(e Envelope) (protoreflect.MessageDescriptor, []byte, error) {
	if e.message != nil {
		return e.message, e.Payload, nil
	}

	rest := e.Payload
	if e.inHeader {
		rest = e.indexes
	}
	var path [32]int // the deepest nesting that Protobuf compilers allow
	count, n := binary.Varint(rest)
	omitted := e.inHeader && len(rest) == 0 // a header may end after the id
	malformed := n <= 0 && !omitted
	if malformed || count < 0 || count > int64(len(path)) {
		return nil, nil, errIndexes
	}
	rest = rest[n:]
	for i := range count {
		index, n := binary.Varint(rest)
		if n <= 0 || int64(int32(index)) != index {
			return nil, nil, errIndexes
		}
		path[i], rest = int(index), rest[n:]
	}
	if e.inHeader {
		rest = e.Payload
	}
	message, err := s.messageFor(path[:count], rest)
	return message, rest, err
}

// AppendID appends an id as it starts a key, a value or their header.
func AppendID(dst []byte, id ID) []byte {
	if id.GUID != uuid.Nil {
		return append(append(dst, magicGUID), id.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32(append(dst, magicNumber), uint32(id.Number))
}

// AppendIndexes appends the path to a message of a Protobuf schema, which follows the id.
func (s *Schema) AppendIndexes(dst []byte, message protoreflect.MessageDescriptor) []byte {
	var path []int
	for message != nil {
		path = append(path, s.protobuf.indexOf(message))
		message, _ = message.Parent().(protoreflect.MessageDescriptor)
	}
	if len(path) == 1 && path[0] == 0 {
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, int64(len(path)))
	for _, index := range slices.Backward(path) {
		dst = binary.AppendVarint(dst, int64(index))
	}
	return dst
}

// TrimPrefix returns data that begins with the schema's id without that id and Protobuf's message indexes.
func (s *Schema) TrimPrefix(data []byte) ([]byte, error) {
	e, err := ParseWithHeader(data, nil)
	if err != nil || s.Format() != Protobuf {
		return e.Payload, err
	}
	_, payload, err := s.Message(e)
	return payload, err
}
