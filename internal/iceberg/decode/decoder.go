package decode

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

const (
	// maxDepth bounds the nesting of a value, and with it the stack.
	maxDepth = 1000
	// maxWriters bounds each of a Decoder's caches.
	maxWriters = 256
)

// ErrRegistry means that a record names a schema, and that the registry cannot say now whether it has it.
var ErrRegistry = errors.New("cannot read the schema registry")

// Value is a decoded key or value. The zero Value means that there is none.
type Value struct {
	Type *Type
	Cell *datafile.Cell
}

// Field returns the field of a Struct that has a name. If the Struct is null, the field is null too. Field returns the
// zero Value if v is not a Struct or has no such field.
func (v Value) Field(name string) Value {
	if v.Type == nil || v.Type.Kind != datafile.Struct {
		return Value{}
	}
	i := v.Type.Index(name)
	switch {
	case i < 0:
		return Value{}
	case !v.Cell.Valid:
		return Value{v.Type.Fields[i].Type, v.Cell}
	}
	return Value{v.Type.Fields[i].Type, &v.Cell.Items[i]}
}

// Decoder decodes one key or value at a time. Its results alias the input and are valid until the next call. The zero
// Decoder is ready to use. It is not safe for concurrent use.
type Decoder struct {
	Arena
	// Subject lists the schemas with which to decode data that has no schema id. It is ignored if its name is empty.
	// Set it before the first call.
	Subject unprefixed.Versions

	versions *unprefixed.Reader // of Subject, once it is loaded
	root     datafile.Cell
	writers  map[schema.ID]*writer // nil for an id that the registry does not have
	last     *writer
	lastID   schema.ID
	connects map[string]*Type // by the text of Connect's schema; nil for an invalid one
	outcome  Outcome

	// These describe the last result, for Exact.
	text    []byte // the JSON that it was read from, if any
	skipped bool   // the data has parts that the result lacks, such as unknown Protobuf fields
}

// Outcome says with which schema a key or value was decoded, or why it was not.
type Outcome struct {
	Named  bool      // the data has a schema's id or Connect's envelope, or a version of Subject reads it
	ID     schema.ID // as the data names it
	Known  bool      // the registry or the data has that schema
	Writer *Writer   // nil unless the schema is Avro or Protobuf

	Ambiguous bool // the versions of the Decoder's subject read the data in different ways
}

// Outcome describes the last call of Decode or Envelope.
func (d *Decoder) Outcome() Outcome { return d.outcome }

// writer is a registered schema, compiled for decoding. It has avro for an Avro schema, json for a JSON Schema, and
// schema and messages for Protobuf, whose messages are compiled when a record first uses them.
type writer struct {
	Writer
	schema   *schema.Schema
	avro     *avroNode
	json     *Type
	title    string // of a JSON Schema
	messages map[protoreflect.MessageDescriptor]*message
}

// Decode decodes a key or value with its writer's schema. headers is the record's header section. It returns the zero
// Value if that schema is unknown, or the data does not match it or exceeds a limit. Its errors wrap ErrRegistry.
func (d *Decoder) Decode(
	ctx context.Context, schemas schema.Source, part schema.Part, data, headers []byte,
) (Value, error) {
	envelope, found, err := d.identify(ctx, schemas, data, schema.LastHeader(headers, part.Header()))
	if !found {
		return Value{}, err
	}

	if d.last == nil || envelope.ID != d.lastID {
		d.lastID = envelope.ID
		d.last, err = d.writer(ctx, schemas, envelope.ID)
		if d.last == nil {
			return Value{}, err
		}
	}

	d.outcome.Known = true
	d.begin(data)
	switch w := d.last; {
	case w.avro != nil:
		d.outcome.Writer = &w.Writer
		return d.result(w.avro.typ, d.avro(w.avro, envelope.Payload)), nil
	case w.json != nil:
		return d.result(w.json, d.document(w.json, jsonscan.TrimBOM(envelope.Payload))), nil
	}

	descriptor, payload, err := d.last.schema.Message(envelope)
	if err != nil {
		return Value{}, nil
	}
	m := compileMessage(d.last.messages, descriptor)
	if m.writer == nil {
		m.writer = &Writer{ID: d.last.ID, Message: descriptor.FullName()}
	}
	d.outcome.Writer = m.writer
	return d.result(m.typ, d.protobuf(m, descriptor, envelope.NoDefault, payload)), nil
}

func (d *Decoder) begin(data []byte) {
	d.Reset(len(data))
	d.root = datafile.Cell{}
	d.text = nil
	d.skipped = false
}

func (d *Decoder) result(t *Type, ok bool) Value {
	if !ok || d.Exceeded() {
		return Value{}
	}
	return Value{t, &d.root}
}

// writer returns the compiled schema with an id, or nil if the registry has none. It caches both results.
func (d *Decoder) writer(ctx context.Context, schemas schema.Source, id schema.ID) (*writer, error) {
	if w, ok := d.writers[id]; ok {
		return w, nil
	}
	if schemas == nil {
		return nil, errNoRegistry
	}

	var w *writer
	switch s, err := schemas.Schema(ctx, id); {
	case errors.Is(err, schema.ErrNotFound):
	case err != nil:
		return nil, fmt.Errorf("%w: schema %s: %w", ErrRegistry, id, err)
	case s.Format() == schema.Avro:
		w = &writer{avro: avroCompiler{}.compile(s.Avro())}
	case s.Format() == schema.JSON:
		w = &writer{json: compileJSONSchema(s), title: s.JSON().Title}
	default:
		w = &writer{schema: s, messages: map[protoreflect.MessageDescriptor]*message{}}
	}

	if w != nil {
		number, err := numbered(ctx, schemas, id)
		if err != nil {
			return nil, fmt.Errorf("%w: schema %s: %w", ErrRegistry, id, err)
		}
		w.ID = number
	}

	if d.writers == nil || len(d.writers) == maxWriters {
		d.writers = map[schema.ID]*writer{}
	}
	d.writers[id] = w
	return w, nil
}

// numbered returns the numeric id of a schema that a record names by its GUID, if the registry knows that number.
// Tables store the names of writers, so a schema must have one name however records refer to it.
func numbered(ctx context.Context, schemas schema.Source, id schema.ID) (schema.ID, error) {
	registry, ok := schemas.(schema.History)
	if !ok || id.GUID == uuid.Nil {
		return id, nil
	}
	numbers, err := registry.Numbers(ctx, []schema.ID{id})
	if number, ok := numbers[id]; ok {
		return schema.ID{Number: number}, nil
	}
	return id, err
}

// UniqueKeys removes the entries of a Map whose keys are null or occur again later, because query engines fail on
// either. For example, a=1, b=2, a=3 becomes b=2, a=3.
func UniqueKeys(c *datafile.Cell) {
	// Up to this many entries, the keys are compared with each other, which needs no allocation.
	const few = 16
	type key struct {
		number int64
		text   string
	}
	var last map[key]int
	if len(c.Items) > 2*few {
		last = make(map[key]int, len(c.Items)/2)
		for i := 0; i < len(c.Items); i += 2 {
			if k := &c.Items[i]; k.Valid {
				last[key{k.Int, string(k.Bytes)}] = i
			}
		}
	}

	repeated := func(i int) bool {
		k := &c.Items[i]
		if last != nil {
			return last[key{k.Int, string(k.Bytes)}] != i
		}
		for j := i + 2; j < len(c.Items); j += 2 {
			if other := &c.Items[j]; other.Valid && other.Int == k.Int && string(other.Bytes) == string(k.Bytes) {
				return true
			}
		}
		return false
	}

	kept := 0
	for i := 0; i < len(c.Items); i += 2 {
		if !c.Items[i].Valid {
			c.Lost = true
		} else if !repeated(i) {
			kept += copy(c.Items[kept:], c.Items[i:i+2])
		}
	}
	c.Inexact = kept < len(c.Items)
	c.Items = c.Items[:kept]
}
