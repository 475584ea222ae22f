package unprefixed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// The errors of Reader.Parse.
var (
	ErrNoVersion = errors.New("no version of the subject reads it exactly")
	ErrAmbiguous = errors.New("the subject's versions or messages read it in different ways")
)

// Reader finds the schemas of one topic's keys or values. It is not safe for concurrent use.
type Reader struct {
	message    string
	candidates []candidate                  // oldest first
	schemas    map[schema.ID]*schema.Schema // of all versions, also the excluded ones
}

// candidate is an Avro schema or a Protobuf message with which data may have been written.
type candidate struct {
	id      schema.ID
	schema  *schema.Schema
	message protoreflect.MessageDescriptor
	later   []comparison // with each later candidate; nil until it is needed
}

func (c *candidate) envelope(data []byte) schema.Envelope {
	return schema.WithoutPrefix(c.id, c.message, data)
}

func (c *candidate) reads(data []byte) bool { return codec.MatchesExactly(c.schema, c.envelope(data)) }

// Load reads the schemas of some versions. It fails only if the registry cannot be read.
func Load(ctx context.Context, source schema.Source, v Versions) (*Reader, error) {
	r := &Reader{message: v.Message, schemas: map[schema.ID]*schema.Schema{}}
	for _, number := range slices.Concat(v.IDs, v.Excluded) {
		id := schema.ID{Number: number}
		s, err := source.Schema(ctx, id)
		if err != nil && !errors.Is(err, schema.ErrNotFound) {
			return nil, fmt.Errorf("read schema %s of subject %s: %w", id, v.Name, err)
		}
		r.schemas[id] = s
	}

	for _, number := range v.IDs {
		id := schema.ID{Number: number}
		if r.schemas[id] == nil { // Any record may have been written with the lost version.
			r.candidates = nil
			break
		}
		r.candidates = append(r.candidates, r.candidatesOf(id, r.schemas[id])...)
	}
	return r, nil
}

// candidatesOf returns the candidates of the next version.
func (r *Reader) candidatesOf(id schema.ID, s *schema.Schema) (list []candidate) {
	if s.Format() == schema.Avro {
		return []candidate{{id: id, schema: s}}
	}

	messages := Messages(s, r.message)
	for _, earlier := range r.candidates { // A message stays a candidate when a new one has it as a field.
		if earlier.message != nil && r.message == "" {
			messages = append(messages, Messages(s, string(earlier.message.FullName()))...)
		}
	}
	for i, message := range messages {
		if slices.Index(messages, message) == i {
			list = append(list, candidate{id: id, schema: s, message: message})
		}
	}
	return list
}

// Reading says how to decode a key or value.
type Reading struct {
	schema.Envelope
	// Schema is nil if the data names its schema, or seems to. That has yet to be found and checked.
	Schema *schema.Schema
}

// Parse is schema.ParseWithHeader for a topic that names a subject. It chooses the oldest version that reads the data
// exactly, provided that no other reads it differently. A nil Reader accepts only data that names its schema.
func (r *Reader) Parse(data, header []byte) (Reading, error) {
	named, unnamed := schema.ParseWithHeader(data, header)
	if r == nil || (header != nil && unnamed == nil) {
		return Reading{Envelope: named}, unnamed
	}

	first := slices.IndexFunc(r.candidates, func(c candidate) bool { return c.reads(data) })
	switch {
	case first < 0 && unnamed == nil && r.trustsPrefix(named.ID):
		return Reading{Envelope: named}, nil
	case first < 0:
		return Reading{}, ErrNoVersion
	case unnamed == nil && r.matchesPrefix(named):
		return Reading{}, ErrAmbiguous
	}
	return r.confirm(first, data)
}

// trustsPrefix reports whether data that no version reads may be decoded by the id that it seems to begin with. Protobuf
// cannot begin with a zero byte. Avro of a version that is not registered yet can, and another subject's schema might
// read it with wrong values.
func (r *Reader) trustsPrefix(id schema.ID) bool {
	_, isVersion := r.schemas[id]
	isGUID := id != schema.ID{Number: id.Number}
	isProtobuf := slices.ContainsFunc(r.candidates, func(c candidate) bool { return c.message != nil })
	return isVersion || isGUID || isProtobuf
}

// matchesPrefix reports whether data is also valid as a version's id and a record of that version. Avro often begins
// with a zero byte, so other ids are not looked up: each record would cost a request.
func (r *Reader) matchesPrefix(e schema.Envelope) bool {
	s := r.schemas[e.ID]
	return s != nil && codec.Validate(s, e) == nil
}

// confirm compares the first candidate that reads some data with the later ones.
func (r *Reader) confirm(first int, data []byte) (Reading, error) {
	chosen := &r.candidates[first]
	reading := Reading{Envelope: chosen.envelope(data), Schema: chosen.schema}
	for i, c := range r.comparisonsAfter(first) {
		other := &r.candidates[first+1+i]
		if c.difference == agrees || !other.reads(data) {
			continue
		}
		if c.otherUnit || (c.difference != dropsDefaults && !sameValues(chosen, other, data)) {
			return Reading{}, ErrAmbiguous
		}
		reading.NoDefault = append(reading.NoDefault, c.noDefault...)
	}
	return reading, nil
}

func (r *Reader) comparisonsAfter(index int) []comparison {
	c := &r.candidates[index]
	if c.later == nil {
		for i := index + 1; i < len(r.candidates); i++ {
			c.later = append(c.later, compare(c, &r.candidates[i]))
		}
	}
	return c.later
}

// sameValues compares what two candidates make of data that both read.
func sameValues(a, b *candidate, data []byte) bool {
	if a.message != nil && b.message != nil {
		return sameFields(a.message, b.message, data)
	}

	first, firstErr := codec.AppendJSON(nil, a.schema, a.envelope(data))
	second, secondErr := codec.AppendJSON(nil, b.schema, b.envelope(data))
	return firstErr == nil && secondErr == nil && bytes.Equal(first, second)
}
