package codec

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/schema"
)

// Encoder converts JSON to keys or values that start with ID.
type Encoder struct {
	Schema  *schema.Schema
	ID      schema.ID
	Message string // the full or short name of a Protobuf message, or empty for the first
}

// Warning is about a value that was encoded, but perhaps not as it was meant.
type Warning struct {
	Text string // names the field
	Kind string // is equal for all warnings with the same cause
}

// Encode converts one JSON value. Besides what AppendJSON writes, it accepts other common spellings of dates and times,
// their underlying numbers, a quoted decimal, and an Avro union as {"type": value}. Missing Avro fields get their
// defaults.
func (e Encoder) Encode(json []byte) ([]byte, []Warning, error) {
	if e.Message != "" && e.Schema.Format() != schema.Protobuf {
		return nil, nil, fmt.Errorf("only a Protobuf schema has messages, and this one is of type %s",
			e.Schema.Format())
	}
	doc, err := parseDocument(json)
	if err != nil {
		return nil, nil, err
	}
	defer doc.release()
	var found warnings
	data, err := e.encode(doc, &found)
	if err != nil {
		return nil, nil, err
	}
	var list []Warning
	for _, w := range found {
		list = append(list, Warning{Text: doc.locate(0, w.value, w.cause).Error(), Kind: w.cause.Error()})
	}
	return data, list, nil
}

func (e Encoder) encode(doc *document, found *warnings) ([]byte, error) {
	w := &jsonWriter{out: schema.AppendID(nil, e.ID)}
	switch e.Schema.Format() {
	case schema.Avro:
		return encodeAvro(w.out, e.Schema, doc, found)
	case schema.Protobuf:
		return encodeProtobuf(w.out, e.Schema, e.Message, doc, found)
	}
	if err := checkDocument(e.Schema, doc); err != nil {
		return nil, err
	}
	err := w.compact(doc.text)
	return w.out, err
}

// warnings holds the first warning of each kind in a document.
type warnings []warning

type warning struct {
	value int32
	cause error
}

// add ignores nil.
func (ws *warnings) add(v int32, cause error) {
	for _, w := range *ws {
		if w.cause == cause {
			return
		}
	}
	if cause != nil {
		*ws = append(*ws, warning{v, cause})
	}
}
