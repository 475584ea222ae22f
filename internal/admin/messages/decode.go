package messages

import (
	"context"
	"errors"
	"fmt"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// decoderCacheSize is how many ids a Decoder remembers, known or not.
const decoderCacheSize = 128

// Decoded is a key or value that names a registered schema.
type Decoded struct {
	ID   schema.ID
	JSON []byte // nil if Err is set
	Err  error  // why the bytes do not match the schema
}

// Decoder turns keys and values in the registry's wire format into JSON. It keeps the results for the latest
// record, so a filter and the output share one decoding. It is not safe for concurrent use.
type Decoder struct {
	source  schema.Source
	schemas *lru.Cache[schema.ID, *schema.Schema] // nil for an unknown id
	latest  *kgo.Record
	results map[schema.Part]*Decoded // of latest
}

// NewDecoder returns a decoder that asks source once for each id.
func NewDecoder(source schema.Source) *Decoder {
	schemas, _ := lru.New[schema.ID, *schema.Schema](decoderCacheSize) // it fails only for a size below 1
	return &Decoder{source: source, schemas: schemas, results: map[schema.Part]*Decoded{}}
}

// Decode returns nil for a part that names no registered schema: any binary data can start like an id. It fails only
// if the registry cannot be read.
func (d *Decoder) Decode(ctx context.Context, r *kgo.Record, part schema.Part) (*Decoded, error) {
	if r != d.latest {
		d.latest = r
		clear(d.results)
	}
	if decoded, ok := d.results[part]; ok {
		return decoded, nil
	}
	decoded, err := d.decode(ctx, r, part)
	if err == nil {
		d.results[part] = decoded
	}
	return decoded, err
}

// NamesSchema reports whether a key or value is in the registry's wire format, whether or not the schema exists.
func NamesSchema(r *kgo.Record, part schema.Part) bool {
	_, ok := parseEnvelope(r, part)
	return ok
}

func parseEnvelope(r *kgo.Record, part schema.Part) (schema.Envelope, bool) {
	data := r.Value
	if part == schema.Key {
		data = r.Key
	}
	var header []byte
	for _, h := range r.Headers {
		if h.Key == part.Header() {
			header = h.Value
		}
	}
	envelope, err := schema.ParseWithHeader(data, header)
	return envelope, data != nil && err == nil && envelope.ID != (schema.ID{})
}

func (d *Decoder) decode(ctx context.Context, r *kgo.Record, part schema.Part) (_ *Decoded, err error) {
	envelope, ok := parseEnvelope(r, part)
	if !ok {
		return nil, nil
	}
	s, cached := d.schemas.Get(envelope.ID)
	if !cached {
		s, err = d.source.Schema(ctx, envelope.ID)
		if err != nil && !errors.Is(err, schema.ErrNotFound) {
			return nil, fmt.Errorf("read schema %s: %w", envelope.ID, err)
		}
		d.schemas.Add(envelope.ID, s)
	}
	if s == nil {
		return nil, nil
	}
	json, err := codec.AppendJSON(nil, s, envelope)
	if err != nil {
		return &Decoded{ID: envelope.ID, Err: err}, nil
	}
	return &Decoded{ID: envelope.ID, JSON: json}, nil
}
