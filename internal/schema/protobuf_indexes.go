package schema

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// numbering says which nested messages a client counts in a record's message indexes.
type numbering uint8

const (
	asSpelled      numbering = iota // those that the schema's source declares, like Java's and Python's serializers
	withEntries                     // all, like a client that has a descriptor but uses the id of a text
	withoutEntries                  // all but the entries of maps, like one that has a text but uses a descriptor's id
)

func (f *protobufFile) counts(m protoreflect.MessageDescriptor, n numbering) bool {
	if !m.IsMapEntry() || n == withEntries {
		return true
	}
	return n == asSpelled && f.entries[m.FullName()]
}

// Counts reports whether the indexes of a Protobuf schema's records count a message. They skip the entry of a map that
// is spelled map<K, V>.
func (s *Schema) Counts(m protoreflect.MessageDescriptor) bool {
	return s.protobuf.counts(m, asSpelled)
}

// Numbering describes which map entries shift the indexes of a Protobuf schema's messages. It is equal for two
// spellings of a schema exactly if they give each message the same indexes, and empty if none is shifted.
func (s *Schema) Numbering() string {
	if s.protobuf == nil {
		return ""
	}
	var shifts strings.Builder
	var visit func(messages protoreflect.MessageDescriptors)
	visit = func(messages protoreflect.MessageDescriptors) {
		entries := 0
		for i := range messages.Len() {
			m := messages.Get(i)
			switch {
			case !s.Counts(m):
			case m.IsMapEntry():
				entries++
			case entries > 0:
				fmt.Fprintf(&shifts, "%s+%d ", m.FullName(), entries)
			}
			visit(m.Messages())
		}
	}
	visit(s.protobuf.descriptor.Messages())
	return shifts.String()
}

// MessageAt returns the message of a Protobuf schema at a path of indexes, in which the first counts the file's
// messages and each further one the nested messages. An empty path means the first message.
func (s *Schema) MessageAt(indexes []int) (protoreflect.MessageDescriptor, error) {
	return s.messageFor(indexes, nil)
}

// messageFor counts as the schema is spelled. A client that did not register the schema may count otherwise, so another
// numbering is used if this one gives no message, or if only the other's message has the fields of the data.
func (s *Schema) messageFor(indexes []int, data []byte) (protoreflect.MessageDescriptor, error) {
	if s.protobuf == nil {
		return nil, fmt.Errorf("the schema is of type %s, not %s", s.Format(), Protobuf)
	}
	if len(indexes) == 0 {
		indexes = []int{0}
	}
	chosen := s.protobuf.messageAt(indexes, asSpelled)
	if chosen != nil && len(indexes) == 1 {
		return chosen, nil
	}
	for _, n := range []numbering{withEntries, withoutEntries} {
		other := s.protobuf.messageAt(indexes, n)
		if other == nil || other == chosen {
			continue
		}
		fitsBetter := chosen != nil && !hasFields(chosen, data) && hasFields(other, data)
		if chosen == nil || fitsBetter {
			chosen = other
		}
	}
	if chosen == nil {
		return nil, fmt.Errorf("the schema has no message at the indexes %v", slices.Clone(indexes))
	}
	return chosen, nil
}

// messageAt returns nil if there is no such message. No record is a map's entry.
func (f *protobufFile) messageAt(indexes []int, n numbering) protoreflect.MessageDescriptor {
	top := f.descriptor.Messages()
	if indexes[0] < 0 || indexes[0] >= top.Len() {
		return nil
	}
	message := top.Get(indexes[0])
	for _, index := range indexes[1:] {
		message = f.nestedAt(message.Messages(), index, n)
		if message == nil {
			return nil
		}
	}
	if message.IsMapEntry() {
		return nil
	}
	return message
}

func (f *protobufFile) nestedAt(
	messages protoreflect.MessageDescriptors, index int, n numbering,
) protoreflect.MessageDescriptor {
	for i := range messages.Len() {
		m := messages.Get(i)
		if !f.counts(m, n) {
			continue
		}
		if index == 0 {
			return m
		}
		index--
	}
	return nil
}

// indexOf returns the last of a message's indexes.
func (f *protobufFile) indexOf(m protoreflect.MessageDescriptor) int {
	index := m.Index()
	if parent, ok := m.Parent().(protoreflect.MessageDescriptor); ok {
		for i := range m.Index() {
			if !f.counts(parent.Messages().Get(i), asSpelled) {
				index--
			}
		}
	}
	return index
}

// hasFields reports whether a message declares each of the data's outermost fields, with its wire type.
func hasFields(m protoreflect.MessageDescriptor, data []byte) bool {
	for len(data) > 0 {
		number, wire, size := protowire.ConsumeField(data)
		if size < 0 {
			return false
		}
		data = data[size:]
		if m.ExtensionRanges().Has(number) {
			continue
		}
		field := m.Fields().ByNumber(number)
		if field == nil {
			return false
		}
		packed := field.IsList() && wire == protowire.BytesType
		if !packed && wire != WireType(field.Kind()) {
			return false
		}
	}
	return true
}

// WireType returns how a single value of a kind is encoded.
func WireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}
