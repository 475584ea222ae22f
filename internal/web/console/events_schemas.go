package console

import (
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

// eventEncoders returns the encoders for the subjects that the query names, or else for the topic's own.
func (q *request) eventEncoders(t *metadata.Topic, hasKeys bool) (e messages.Encoders, err error) {
	if !hasKeys && q.query.Get("key_subject") != "" {
		return e, invalid("key_subject needs key_field")
	}

	if hasKeys {
		e.Key, err = q.eventEncoder(t, schema.Key, "")
		if err != nil {
			return e, err
		}
	}
	message := units.Trim(q.query.Get("message"))
	e.Value, err = q.eventEncoder(t, schema.Value, message)
	if err != nil {
		return e, err
	}

	isProtobuf := e.Value != nil && e.Value.Schema.Format() == schema.Protobuf
	if message != "" && !isProtobuf {
		return e, invalid("message applies only to values with a Protobuf schema")
	}
	return e, e.FitTopic(q.ctx, &callerSchemas{q: q}, t.Config.Subjects())
}

// eventEncoder returns nil if a part is to stay as it is.
func (q *request) eventEncoder(t *metadata.Topic, part schema.Part, message string) (*messages.Encoder, error) {
	if param := string(part) + "_subject"; q.query.Has(param) {
		return q.encoder(q.query.Get(param), message)
	}
	if named := unprefixed.SubjectOf(t.Config.Subjects(), part); named.Name != "" {
		return q.encoder(named.Name, message)
	}
	if !q.opt.Registry {
		return nil, nil
	}

	view, err := q.registryView()
	if err != nil {
		return nil, err
	}
	latest, err := view.Version(part.Subject(t.Name), registry.Latest, registry.Live)
	if hasCode(err, registry.SubjectNotFound) || hasCode(err, registry.VersionNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	s, err := view.Schema(q.ctx, schema.ID{Number: latest.ID})
	return &messages.Encoder{Schema: s, ID: latest.ID, Message: message}, err
}
