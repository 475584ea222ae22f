package console

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
)

// decodedPart is a key or value that names a schema which the caller may read.
type decodedPart struct {
	SchemaID string `json:"schema_id" doc:"Empty if the subject that the topic names cannot decode the bytes."`
	JSON     string `json:"json,omitempty" doc:"The content as JSON text, cut like the record."`
	Error    string `json:"error,omitempty" doc:"Why the bytes do not match the schema."`
}

func (p *decodedPart) size() int {
	if p == nil {
		return 0
	}
	return len(p.JSON)
}

// callerSchemas finds the schemas that a request's caller may read. It reads the registry's index once, when a record
// first looks encoded, so binary data costs no Redis commands.
type callerSchemas struct {
	q    *request
	view *registry.View
}

// Schema implements schema.Source for one goroutine.
func (c *callerSchemas) Schema(ctx context.Context, id schema.ID) (_ *schema.Schema, err error) {
	if c.view == nil {
		c.view, err = c.q.Registry.View(ctx, c.q.access)
		if err != nil {
			return nil, err
		}
	}
	return c.view.Schema(ctx, id)
}

// Subject implements schema.Subjects for one goroutine. It reads the index again.
func (c *callerSchemas) Subject(ctx context.Context, name string) (_ []schema.Version, err error) {
	c.view, err = c.q.Registry.View(ctx, c.q.access)
	if err != nil {
		return nil, err
	}
	return c.view.Subject(ctx, name)
}

// decoder returns the decoder of a topic's records, or nil if the registry is disabled.
func (q *request) decoder(t *metadata.Topic) *messages.Decoder {
	if !q.opt.Registry {
		return nil
	}

	schemas := &callerSchemas{q: q}
	decoder := messages.NewDecoder(schemas)
	decoder.UseSubjects(schemas, t.Name, t.Config.Subjects())
	return decoder
}

// decodeInto adds a record's decoded key and value to its message, each cut to limit bytes.
func (q *request) decodeInto(m *message, decoder *messages.Decoder, r *kgo.Record, limit int) error {
	if decoder == nil {
		return nil
	}
	for part, field := range map[schema.Part]**decodedPart{schema.Key: &m.KeyDecoded, schema.Value: &m.ValueDecoded} {
		decoded, err := decoder.Decode(q.ctx, r, part)
		if err != nil {
			return err
		} else if decoded == nil {
			continue
		}
		text := strings.ToValidUTF8(string(decoded.JSON[:min(limit, len(decoded.JSON))]), "")
		*field = &decodedPart{JSON: text}
		if decoded.Subject == "" {
			(*field).SchemaID = decoded.ID.String()
		}
		if decoded.Err != nil {
			(*field).Error = decoded.Err.Error()
		}
		m.Truncated = m.Truncated || len(decoded.JSON) > limit
	}
	return nil
}

// encoder returns the latest schema of a subject, or nil if the name is empty.
func (q *request) encoder(subject, message string) (*messages.Encoder, error) {
	subject = units.Trim(subject)
	if subject == "" {
		return nil, nil
	}
	view, err := q.registryView()
	if err != nil {
		return nil, err
	}
	latest, err := view.Version(subject, registry.Latest, registry.Live)
	if errors.As(err, new(*registry.Error)) {
		return nil, failure(http.StatusNotFound, "there is no subject %q", subject)
	} else if err != nil {
		return nil, err
	}
	s, err := view.Schema(q.ctx, schema.ID{Number: latest.ID})
	return &messages.Encoder{Schema: s, ID: latest.ID, Message: units.Trim(message)}, err
}
