package console

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type topicSchemas struct {
	Key   *partSchema `json:"key,omitempty" doc:"Absent without the subject that the topic names, or else TOPIC-key."`
	Value *partSchema `json:"value,omitempty" doc:"Absent without the subject that the topic names, or else TOPIC-value."`
}

type partSchema struct {
	Subject  string `json:"subject"`
	Version  int32  `json:"version" doc:"The latest."`
	Format   string `json:"type"`
	Template string `json:"template" doc:"JSON with a placeholder for each field. Empty for a very large schema."`
}

func getTopicSchemas(q *request) (all topicSchemas, err error) {
	t, err := q.topic(acl.Describe)
	if err != nil || !q.opt.Registry {
		return all, err
	}
	view, err := q.registryView()
	if err != nil {
		return all, err
	}
	all.Key, err = q.partSchema(view, t, schema.Key)
	if err != nil {
		return all, err
	}
	all.Value, err = q.partSchema(view, t, schema.Value)
	return all, err
}

// partSchema returns nil if the subject has no live version that the caller may read.
func (q *request) partSchema(view *registry.View, t *metadata.Topic, part schema.Part) (*partSchema, error) {
	subject := unprefixed.SubjectName(t.Config.Subjects(), t.Name, part)
	if !registry.Allows(q.access, registry.Read, subject) {
		return nil, nil
	}
	latest, err := view.Version(subject, registry.Latest, registry.Live)
	if hasCode(err, registry.SubjectNotFound) || hasCode(err, registry.VersionNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	s, err := view.Schema(q.ctx, schema.ID{Number: latest.ID})
	if err != nil {
		return nil, err
	}

	message := ""
	named := unprefixed.SubjectOf(t.Config.Subjects(), part)
	if expected := unprefixed.Messages(s, named.Message); named.Name != "" && len(expected) > 0 {
		message = string(expected[0].FullName())
	}
	return &partSchema{subject, latest.Number, string(s.Format()), codec.MessageTemplate(s, message, time.Now())}, nil
}

// unencodedParts warns of a key or value that names no schema, although its topic has a subject for it. A registry that
// cannot be read does not prevent the write.
func (q *request) unencodedParts(t *metadata.Topic, r *kgo.Record) (warnings []string) {
	view, err := q.registryView()
	if err != nil {
		return nil
	}
	check := func(part schema.Part, data []byte) {
		subject := unprefixed.SubjectName(t.Config.Subjects(), t.Name, part)
		if data == nil || messages.NamesSchema(r, part) {
			return
		}
		decoded, _ := q.decoder(t).Decode(q.ctx, r, part)
		if decoded != nil && decoded.Err == nil {
			return
		}
		if _, err := view.Version(subject, registry.Latest, registry.Live); err == nil {
			warnings = append(warnings,
				fmt.Sprintf("the %s is not encoded with subject %s, so consumers may fail to read it", part, subject))
		}
	}
	check(schema.Key, r.Key)
	check(schema.Value, r.Value)
	return warnings
}
