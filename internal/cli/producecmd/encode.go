package producecmd

import (
	"cmp"
	"context"

	"github.com/spf13/pflag"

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

// encodeFlags select the schemas with which korvet produce encodes JSON.
type encodeFlags struct {
	registry                              connection.RegistryFlag
	subject, keySubject, version, message string

	ofTopic topicconfig.Subjects // which the topic names for records without a schema id
}

func (f *encodeFlags) define(flags *pflag.FlagSet) {
	f.registry.Define(flags)
	f.registry.ForRecords = true
	flags.StringVar(&f.subject, "subject", "", "encode each value, which is JSON, with the schema of this `subject`")
	flags.StringVar(&f.keySubject, "key-subject", "", "encode each key with the latest schema of this `subject`")
	flags.StringVar(&f.version, "schema-version", "latest", "the `version` of --subject")
	flags.StringVar(&f.message, "message", "", "the Protobuf message `name` in --subject (default: the first)")
}

// encoders reads the schemas. It sends no request if no subject is named.
func (f *encodeFlags) encoders(ctx context.Context, e *process.Env, c *connection.Flags) (out messages.Encoders, err error) {
	version, err := cmdline.ParseSchemaVersion("--schema-version", f.version)
	switch {
	case err != nil:
		return out, err
	case f.subject == "" && (version != schemas.Latest || f.message != ""):
		return out, usage.Errorf("--schema-version and --message need --subject")
	case f.subject+f.keySubject == "" && f.registry.Address != "":
		return out, usage.Errorf("--schema-registry needs --subject or --key-subject")
	case f.subject+f.keySubject == "":
		return out, nil
	}
	registry, err := f.registry.Open(ctx, e, c)
	if err == nil && f.keySubject != "" {
		out.Key = new(messages.Encoder)
		out.Key.Schema, out.Key.ID, err = registry.Version(ctx, units.Trim(f.keySubject), schemas.Latest)
	}
	if err == nil && f.subject != "" {
		out.Value = &messages.Encoder{Message: units.Trim(f.message)}
		out.Value.Schema, out.Value.ID, err = registry.Version(ctx, units.Trim(f.subject), version)
		if err == nil && f.message != "" && out.Value.Schema.Format() != schema.Protobuf {
			err = usage.Errorf("--message applies only to Protobuf schemas")
		}
	}
	if err != nil {
		return out, err
	}
	return out, out.FitTopic(ctx, registry, f.ofTopic)
}

// subjects returns those that the topic names for records without a schema id.
func (d destination) subjects() topicconfig.Subjects {
	return topicconfig.SubjectsIn(func(name string) string { return d[name] })
}

// useNamedSubjects notes the subjects that a topic names, and chooses them for the rows of a file unless flags name
// others.
func (f *produceFlags) useNamedSubjects(named topicconfig.Subjects) {
	f.encode.ofTopic = named
	if !f.input.readsRows() {
		return
	}

	f.encode.subject = cmp.Or(f.encode.subject, named.Value.Name)
	if len(f.input.keyFields) > 0 {
		f.encode.keySubject = cmp.Or(f.encode.keySubject, named.Key.Name)
	}
}
