package messages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

// decoderCacheSize is how many ids a Decoder remembers, known or not.
const decoderCacheSize = 128

// Decoded is a key or value that names a registered schema, or for which its topic names a subject.
type Decoded struct {
	ID   schema.ID
	JSON []byte // nil if Err is set
	Err  error  // why the bytes do not match the schema
	// Subject is set instead of ID if the subject that the topic names cannot decode the bytes.
	Subject string
}

// Decoder turns keys and values in the registry's wire format into JSON. It keeps the results for the latest
// record, so a filter and the output share one decoding. It is not safe for concurrent use.
type Decoder struct {
	source  schema.Source
	schemas *lru.Cache[schema.ID, *schema.Schema] // nil for an unknown id
	latest  *kgo.Record
	results map[schema.Part]*Decoded // of latest

	subjects map[topicPart]*namedSubject
}

// NewDecoder returns a decoder that asks source once for each id.
func NewDecoder(source schema.Source) *Decoder {
	schemas, _ := lru.New[schema.ID, *schema.Schema](decoderCacheSize) // it fails only for a size below 1
	return &Decoder{
		source: source, schemas: schemas, results: map[schema.Part]*Decoded{}, subjects: map[topicPart]*namedSubject{},
	}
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
	data, header := partOf(r, part)
	envelope, err := schema.ParseWithHeader(data, header)
	return data != nil && err == nil && envelope.ID != (schema.ID{})
}

// partOf returns a record's key or value, and the header that may have its schema id.
func partOf(r *kgo.Record, part schema.Part) (data, header []byte) {
	data = r.Value
	if part == schema.Key {
		data = r.Key
	}
	for _, h := range r.Headers {
		if h.Key == part.Header() {
			header = h.Value
		}
	}
	return data, header
}

func (d *Decoder) decode(ctx context.Context, r *kgo.Record, part schema.Part) (*Decoded, error) {
	data, header := partOf(r, part)
	if data == nil {
		return nil, nil
	}
	subject := d.subjects[topicPart{r.Topic, part}]
	reader, err := subject.current(ctx)
	if err != nil {
		return nil, err
	}

	reading, problem := reader.Parse(data, header)
	if problem != nil {
		return subject.failure(problem), nil
	}
	if reading.Schema == nil {
		reading.Schema, err = d.schema(ctx, reading.ID)
		if err != nil {
			return nil, err
		}
	}
	if reading.Schema == nil {
		return subject.failure(unprefixed.ErrNoVersion), nil
	}

	json, problem := codec.AppendJSON(nil, reading.Schema, reading.Envelope)
	return &Decoded{ID: reading.ID, JSON: json, Err: problem}, nil
}

// schema returns nil for an unknown id.
func (d *Decoder) schema(ctx context.Context, id schema.ID) (*schema.Schema, error) {
	s, cached := d.schemas.Get(id)
	if cached || id == (schema.ID{}) {
		return s, nil
	}

	s, err := d.source.Schema(ctx, id)
	if err != nil && !errors.Is(err, schema.ErrNotFound) {
		return nil, fmt.Errorf("read schema %s: %w", id, err)
	}
	d.schemas.Add(id, s)
	return s, nil
}

// DecodedRecord is a line of consume --json. The original bytes stay, so that produce --format json can copy it.
type DecodedRecord struct {
	Record
	KeySchema    string          `json:"key_schema_id,omitempty"`
	KeyDecoded   json.RawMessage `json:"key_decoded,omitempty"`
	ValueSchema  string          `json:"value_schema_id,omitempty"`
	ValueDecoded json.RawMessage `json:"value_decoded,omitempty"`

	DeliveryCount int32 `json:"delivery_count,omitempty"` // in a share group
}
