package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

// A look-up encodes each key with each version of its subject. These bound the number and the bytes of the results.
const (
	maxKeyEncodings     = 1000
	maxKeyEncodingBytes = 2 * maxBodyBytes
)

// storedForms returns, for each key, the bytes that a record with that key may have.
func (q *request) storedForms(t *metadata.Topic, keys []string, encoding string) ([][][]byte, error) {
	switch encoding {
	case "json":
		return q.schemaForms(t, keys)
	case "", "base64", "hex":
	default:
		return nil, invalid("unknown encoding %.40q: use base64, hex or json, or none for text", encoding)
	}

	forms := make([][][]byte, len(keys))
	for i, key := range keys {
		r, err := messages.Record{Key: &key, KeyEncoding: encoding}.ToKafka()
		if err != nil {
			return nil, invalid("key %d: %v", i+1, err)
		}
		forms[i] = [][]byte{append([]byte{}, r.Key...)}
	}
	return forms, nil
}

// schemaForms is storedForms for JSON keys, which must match the topic's key schema.
func (q *request) schemaForms(t *metadata.Topic, keys []string) ([][][]byte, error) {
	subject := keySubject(t)
	if q.opt.Registry && !registry.Allows(q.access, registry.Read, subject) {
		return nil, failure(http.StatusForbidden, "encoding=json needs the right to read the subject %q", subject)
	}
	encoders, err := q.keyEncoders(t, len(keys))
	if err != nil {
		return nil, err
	}
	if len(encoders) == 0 {
		return nil, invalid("encoding=json needs the subject %q, which does not exist", subject)
	}

	forms, mismatches, err := encodeKeys(encoders, slices.Collect(slices.Chunk(keys, 1)))
	for i := range forms {
		if len(forms[i]) == 0 {
			return nil, invalid("key %d matches no version of the topic's key schema: %v", i+1, mismatches[i])
		}
	}
	return forms, err
}

// encodeKeys encodes keys with every version of a subject, because the version's id is part of the stored key. readings
// has, for each key, the JSON texts that it may stand for. mismatches has the first error of each key.
func encodeKeys(encoders []codec.Encoder, readings [][]string) (forms [][][]byte, mismatches []error, _ error) {
	forms = make([][][]byte, len(readings))
	mismatches = make([]error, len(readings))
	bytes := 0
	for i, texts := range readings {
		add := func(form []byte) {
			if !slices.ContainsFunc(forms[i], func(other []byte) bool { return slices.Equal(form, other) }) {
				forms[i] = append(forms[i], form)
				bytes += len(form)
			}
		}

		for _, encoder := range encoders {
			for _, text := range texts {
				some, err := formsOf(encoder, text)
				mismatches[i] = cmp.Or(mismatches[i], err)
				for _, form := range some {
					add(form)
				}
			}
			if bytes > maxKeyEncodingBytes {
				return nil, nil, tooManyKeys("the encoded keys exceed " + formatBytes(maxKeyEncodingBytes))
			}
		}
	}
	return forms, mismatches, nil
}

func keySubject(t *metadata.Topic) string {
	return unprefixed.SubjectName(t.Config.Subjects(), t.Name, schema.Key)
}

// formsOf returns a key with its schema's id, and without. The id may be in a header, or follow from the topic's settings.
func formsOf(encoder codec.Encoder, key string) ([][]byte, error) {
	prefixed, _, err := encoder.Encode([]byte(key))
	if err != nil {
		return nil, err
	}
	bare, err := encoder.Schema.TrimPrefix(prefixed)
	if err != nil {
		return nil, err
	}
	return [][]byte{prefixed, append([]byte{}, bare...)}, nil
}

// keyEncoders returns an encoder for each version of the topic's key subject, from the newest. Softly deleted versions
// count, since records may still have them. There are none if the subject does not exist.
func (q *request) keyEncoders(t *metadata.Topic, keys int) (encoders []codec.Encoder, _ error) {
	view, err := q.registryView()
	if err != nil {
		return nil, err
	}

	subject := keySubject(t)
	versions, err := view.Subject(q.ctx, subject)
	switch {
	case err != nil:
		return nil, err
	case len(versions)*keys > maxKeyEncodings:
		return nil, tooManyKeys(fmt.Sprintf("the subject %q has %d versions, and keys times versions must not exceed %d",
			subject, len(versions), maxKeyEncodings))
	}

	for _, version := range slices.Backward(versions) {
		encoder := codec.Encoder{ID: schema.ID{Number: version.ID}}
		encoder.Schema, err = view.Schema(q.ctx, encoder.ID)
		if err != nil {
			return nil, err
		}
		if encoder.Schema.Format() == schema.Protobuf {
			encoder.Message = t.Config.Subjects().Key.Message
		}
		encoders = append(encoders, encoder)
	}
	return encoders, nil
}
