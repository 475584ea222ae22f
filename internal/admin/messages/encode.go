package messages

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// Encoder turns JSON into the wire format of one schema.
type Encoder struct {
	Schema  *schema.Schema
	ID      int32
	Message string // of a Protobuf schema; empty for the first

	unprefixed bool // the id is left out; see Encoders.FitTopic
}

// AcceptedKinds returns the schema's codec.Encoder.Accepts, or nil for a nil Encoder.
func (e *Encoder) AcceptedKinds() func(field string) codec.Kinds {
	if e == nil {
		return nil
	}
	return codec.Encoder{Schema: e.Schema, Message: e.Message}.Accepts
}

// encode leaves null as it is, so that tombstones pass. So does a nil Encoder with any data.
func (e *Encoder) encode(part schema.Part, text []byte) ([]byte, []codec.Warning, error) {
	if e == nil || text == nil {
		return text, nil, nil
	}
	data, warnings, err := codec.Encoder{Schema: e.Schema, ID: schema.ID{Number: e.ID}, Message: e.Message}.Encode(text)
	if err != nil {
		return nil, nil, fmt.Errorf("the %s does not match schema %d: %w", part, e.ID, err)
	}
	for i := range warnings {
		warnings[i].Text = fmt.Sprintf("in the %s, %s", part, warnings[i].Text)
	}
	if e.unprefixed {
		data, err = e.Schema.TrimPrefix(data)
	}
	return data, warnings, err
}

// Encoders holds the encoders of a record's key and value. Either may be nil.
type Encoders struct{ Key, Value *Encoder }

// Encode replaces the JSON in a record's key and value. A key that is a string needs no quotes.
func (e Encoders) Encode(r *kgo.Record) ([]codec.Warning, error) {
	key := r.Key
	if e.Key != nil && isPlainText(key) {
		key = Quote(key)
	}

	key, keyWarnings, err := e.Key.encode(schema.Key, key)
	if err != nil {
		return nil, err
	}
	value, valueWarnings, err := e.Value.encode(schema.Value, r.Value)
	if err != nil {
		return nil, err
	}
	r.Key, r.Value = key, value
	return append(keyWarnings, valueWarnings...), nil
}

// isPlainText reports whether a key is text that is neither JSON nor a failed attempt at it.
func isPlainText(key []byte) bool {
	text := bytes.TrimSpace(key)
	return len(text) > 0 && !strings.Contains(`{["`, string(text[:1])) && utf8.Valid(key) && !json.Valid(key)
}

// Quote returns text as a JSON string, with only the escapes that JSON requires, as serializers write it.
func Quote(text []byte) []byte {
	quoted, _ := jsontext.AppendQuote(nil, text) // It replaces the bytes that are not UTF-8.
	return quoted
}
