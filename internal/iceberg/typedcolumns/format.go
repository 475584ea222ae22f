package typedcolumns

import (
	"bytes"
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Format says which parts of a topic's records add columns. Columns that a table already has are filled and widened
// regardless. In the zero Format, values add columns by their schemas if they have one, and else as plain JSON.
type Format struct {
	RawValues    bool // values add none
	KeySchema    bool // keys are decoded with their registered schemas, or those in Connect's envelope
	Debezium     bool // values are change events in any encoding, and their rows add the columns
	Flattened    bool // values are the rows of change events in any encoding, and add columns
	Leftovers    bool // the table may get the column MisfitsColumn
	Defaults     bool // columns learn the defaults that schemas state
	NestedTypes  bool // a declared path gives its type to the nested field itself
	DeclaredOnly bool // the table has exactly the declared columns, and other fields are ignored
}

// Format returns the format that the set learns by.
func (s *Set) Format() Format { return s.format }

// valueSource is the part of a value whose fields add columns.
func (f Format) valueSource() Source {
	if f.Debezium {
		return Row
	}
	return Value
}

// AddsColumns reports whether keys or values add any columns.
func (f Format) AddsColumns() bool { return f.KeySchema || !f.RawValues }

// adds reports whether a source adds columns if it is plain JSON, and if it has a schema.
func (f Format) adds(source Source) (plain, decoded bool) {
	switch source {
	case Key:
		return false, f.KeySchema
	case Value:
		values := !f.RawValues && !f.Debezium
		return values, values && !f.DeclaredOnly
	}
	return f.Debezium && source == Row, f.Debezium
}

// prefersSchema reports whether only a part's schema may add columns for it. A flattened event that does not match its
// schema must not add them as plain JSON.
func (f Format) prefersSchema(p *part) bool {
	return p.Type != nil || (f.Flattened && p.outcome.Known)
}

// AddsMoreThan reports whether records may have fields that get a column with this format, and none with another.
func (f Format) AddsMoreThan(other Format) bool {
	for source := range sources {
		plain, decoded := f.adds(source)
		otherPlain, otherDecoded := other.adds(source)
		if (plain && !otherPlain) || (decoded && !otherDecoded) {
			return true
		}
	}
	return false
}

// Omits reports whether a column is left from another format: this one would not have added it.
func (f Format) Omits(c Column) bool {
	plain, decoded := f.adds(c.Source)
	fromJSON := plain && c.input != schemaOnly
	fromSchema := decoded && c.input != plainJSON
	return !fromJSON && !fromSchema && !c.HoldsLeftovers()
}

// part is the data that one record has for one Source, such as its key or the row of its change event. It is a decoded
// value, or the text of plain JSON. A value that has a JSON Schema is both.
type part struct {
	decode.Value          // if it has a schema
	object       []byte   // if it may be a JSON object
	present      bool     // the record has bytes for it
	absent       bool     // it is the row of an event that has none
	unchanged    []string // the fields in which Debezium has sent its placeholder

	at      Position       // of the record
	outcome decode.Outcome // of the key or value that it is in
	writer  *decode.Writer // of its type, if that has a history
}

// isPlain reports whether the part fills columns as plain JSON. One that has a schema does not, or it would fill a column
// only if other records had added that before.
func (p *part) isPlain() bool { return p.object != nil && p.Type == nil }

// decode reads a key or value with the registered schema that it names.
func (p *part) decode(
	ctx context.Context, d *decode.Decoder, schemas schema.Source, as schema.Part, data, headers []byte,
) (err error) {
	p.Value, err = d.Decode(ctx, schemas, as, data, headers)
	p.outcome = d.Outcome()
	p.writer = p.outcome.Writer
	return err
}

// openEnvelope reads a key or value that names no schema with the one in Connect's envelope, if it has that.
func (p *part) openEnvelope(d *decode.Decoder, data []byte) {
	if !p.outcome.Named && !p.outcome.Ambiguous {
		p.Value = d.Envelope(data)
		p.outcome = d.Outcome()
	}
}

// isPlainObject reports whether the first bytes of a value rule out a schema's id and Connect's envelope.
func isPlainObject(value []byte) bool {
	name, isObject := bytes.CutPrefix(value, []byte(`{"`))
	return isObject && !bytes.HasPrefix(name, []byte(`schema"`)) && !bytes.HasPrefix(name, []byte(`payload"`))
}

func beginsLikeEnvelope(object []byte) bool {
	name, _ := jsonscan.NextMember(object, 0)
	return string(name) == "schema" || string(name) == "payload"
}

// reader finds the parts of records. They are valid until it reads the next record.
type reader struct {
	decodesKeys, decodesValues, unwraps bool
	opensEnvelopes                      bool // of all values, not only of change events

	decoding      Decoding
	keys, values  decode.Decoder
	documents     decode.Documents
	deleteMarkers deleteMarkers
	deleted       bool // the record is a flattened event that deletes its row
	operation     datafile.Cell
	parts         [sources]part
}

// wants makes the reader look for a source, with or without a schema.
func (r *reader) wants(source Source, decoded bool) {
	if decoded && source == Key {
		r.decodesKeys = true
	}
	if source == Row || source == Operation {
		r.unwraps = true
	}
	if decoded && source == Value {
		r.opensEnvelopes = true
	}
	if r.opensEnvelopes || r.unwraps {
		r.decodesValues = true
	}
}

// read fails only if the registry cannot be read.
func (r *reader) read(ctx context.Context, schemas schema.Source, in *record.Record) error {
	r.parts = [sources]part{}
	r.deleted = false

	key, value := &r.parts[Key], &r.parts[Value]
	if r.decodesKeys && in.Key != nil {
		key.present = true
		if err := key.decode(ctx, &r.keys, schemas, schema.Key, in.Key, in.Headers); err != nil {
			return err
		}
		key.openEnvelope(&r.keys, in.Key)
	}

	if in.Value == nil {
		return nil
	}

	value.object, value.present = payload(in.Value), len(in.Value) > 0
	// Most values are JSON without a header, which no decoder needs to see.
	isPlain := len(in.Headers) == 0 && r.decoding.Value.Name == "" && isPlainObject(in.Value)
	switch {
	case isPlain:
	case r.decoding.PlainJSON && jsonscan.Members(value.object, func(_, _ []byte) {}):
	case r.decodesValues:
		if err := value.decode(ctx, &r.values, schemas, schema.Value, in.Value, in.Headers); err != nil {
			return err
		}
		if r.opensEnvelopes && beginsLikeEnvelope(value.object) {
			value.openEnvelope(&r.values, in.Value)
		}
	default:
		_, unnamed := schema.Parse(schema.Value, in.Value, in.Headers)
		value.outcome.Named = unnamed == nil
	}

	if r.decoding.Flattening.On {
		r.readFlattened(value, in.Headers)
		value.dropPlaceholders()
	}
	if r.unwraps {
		r.unwrap(value)
		r.parts[Row].dropPlaceholders()
	}
	return nil
}

var (
	operationType = &decode.Type{Kind: datafile.String}
	noRow         = []byte("{}")
)

// unwrap finds the row and the operation of a change event.
func (r *reader) unwrap(value *part) {
	row, operation := &r.parts[Row], &r.parts[Operation]
	event := value.Value
	row.present, row.outcome = value.present, value.outcome
	if event.Type == nil {
		change, ok := decode.ParseJSONChange(value.object)
		if !ok {
			return
		}
		if change.Schema == nil {
			r.unwrapJSON(change)
			return
		}
		event = r.values.Connect(change.Schema, change.Event)
	}

	if !event.IsChange() {
		return
	}

	operation.Value = event.Field("op")
	after := event.Field("after")
	if after.Type.Kind == datafile.Struct {
		row.Value = after
		if value.Type != nil {
			row.writer = value.writer
		}
		return
	}
	if text, _ := after.Text(nil); !text.Lost {
		r.setDocument(text.Bytes)
	}
}

// unwrapJSON is unwrap for an event without a schema.
func (r *reader) unwrapJSON(change decode.JSONChange) {
	r.operation.Bytes, r.operation.Valid = jsonscan.Unquote(change.Operation)
	r.parts[Operation].Value = decode.Value{Type: operationType, Cell: &r.operation}
	switch {
	case jsonscan.IsNull(change.Row):
		r.setDocument(nil)
	case change.Row[0] == '{':
		r.parts[Row].object = change.Row
	default:
		if text, ok := jsonscan.Unquote(change.Row); ok {
			r.setDocument(text)
		}
	}
}

// setDocument makes the text of a MongoDB document the row. Empty text means that the event has no row, because
// Protobuf has no null for a string.
func (r *reader) setDocument(text []byte) {
	if len(text) == 0 {
		r.parts[Row].object, r.parts[Row].absent = noRow, true
	} else {
		r.parts[Row].Value = r.documents.Decode(r.parts[Row].withoutPlaceholders(text))
	}
}

// operationIs reports whether the record is a change event with one of the operations.
func (r *reader) operationIs(codes ...string) bool {
	operation := &r.parts[Operation]
	return operation.Type != nil && slices.Contains(codes, string(operation.Cell.Bytes))
}

// lacksRow reports whether the record is an event that creates, updates or reads a row, but does not have it.
func (r *reader) lacksRow() bool {
	row := &r.parts[Row]
	null := row.Type != nil && !row.Cell.Valid
	return (row.absent || null) && r.operationIs("c", "u", "r")
}

// payload strips what serializers put before JSON: Confluent's zero byte and four-byte schema id, and a UTF-8 byte
// order mark.
func payload(value []byte) []byte {
	if len(value) > 5 && value[0] == 0 {
		value = value[5:]
	}
	return jsonscan.TrimBOM(value)
}

// wholeNames are the names of the columns that hold a whole source.
var wholeNames = [sources]string{Value: "decoded_value", Row: "decoded_row", Operation: "_op", Key: "decoded_key"}
