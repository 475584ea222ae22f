package messages

import (
	"fmt"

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
func (e *Encoder) encode(part schema.Part, json []byte) ([]byte, []codec.Warning, error) {
	if e == nil || json == nil {
		return json, nil, nil
	}
	data, warnings, err := codec.Encoder{Schema: e.Schema, ID: schema.ID{Number: e.ID}, Message: e.Message}.Encode(json)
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

// Encode replaces the JSON in a record's key and value.
func (e Encoders) Encode(r *kgo.Record) ([]codec.Warning, error) {
	key, keyWarnings, err := e.Key.encode(schema.Key, r.Key)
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
