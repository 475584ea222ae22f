package loader

import (
	"cmp"
	"context"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/schema"
)

// Schemas select those with which korvet produce encodes JSON.
type Schemas struct {
	Registry                              connection.RegistryFlag
	Subject, KeySubject, Version, Message string

	ofTopic topicconfig.Subjects // which the topic names for records without a schema id
}

// encoders reads the schemas. It sends no request if no subject is named.
func (s *Schemas) encoders(ctx context.Context, e *process.Env, c *connection.Flags) (out messages.Encoders, err error) {
	version, err := cmdline.ParseSchemaVersion("--schema-version", s.Version)
	switch {
	case err != nil:
		return out, err
	case s.Subject == "" && (version != schemas.Latest || s.Message != ""):
		return out, usage.Errorf("--schema-version and --message need --subject")
	case s.Subject+s.KeySubject == "" && s.Registry.Address != "":
		return out, usage.Errorf("--schema-registry needs --subject or --key-subject")
	case s.Subject+s.KeySubject == "":
		return out, nil
	}
	registry, err := s.Registry.Open(ctx, e, c)
	if err == nil && s.KeySubject != "" {
		out.Key = new(messages.Encoder)
		out.Key.Schema, out.Key.ID, err = registry.Version(ctx, units.Trim(s.KeySubject), schemas.Latest)
	}
	if err == nil && s.Subject != "" {
		out.Value = &messages.Encoder{Message: units.Trim(s.Message)}
		out.Value.Schema, out.Value.ID, err = registry.Version(ctx, units.Trim(s.Subject), version)
		if err == nil && s.Message != "" && out.Value.Schema.Format() != schema.Protobuf {
			err = usage.Errorf("--message applies only to Protobuf schemas")
		}
	}
	if err != nil {
		return out, err
	}
	return out, out.FitTopic(ctx, registry, s.ofTopic)
}

// subjects returns those that the topic names for records without a schema id.
func (d destination) subjects() topicconfig.Subjects {
	return topicconfig.SubjectsIn(func(name string) string { return d[name] })
}

// useNamedSubjects notes the subjects that a topic names, and chooses them for the rows of a file unless flags name
// others.
func (o *Options) useNamedSubjects(named topicconfig.Subjects) {
	o.Schemas.ofTopic = named
	if !o.Input.readsRows() {
		return
	}

	o.Schemas.Subject = cmp.Or(o.Schemas.Subject, named.Value.Name)
	if len(o.Input.KeyFields) > 0 {
		o.Schemas.KeySubject = cmp.Or(o.Schemas.KeySubject, named.Key.Name)
	}
}
