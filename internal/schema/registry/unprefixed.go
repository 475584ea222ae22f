package registry

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

// Records without a schema id are decoded by all versions of the subject that their topic names. This file refuses the
// changes of such a subject that would take the values of stored records away, or give them others.

// NamingTopic is a topic that names a subject for its keys or values.
type NamingTopic struct {
	Topic   string
	Subject topicconfig.Subject
	// VersionsSetting is the name of the topic's setting that selects the versions.
	VersionsSetting string
}

func (v *View) topicsNaming(ctx context.Context, subject string) ([]NamingTopic, error) {
	if v.registry.opt.TopicsNaming == nil {
		return nil, nil
	}
	return v.registry.opt.TopicsNaming(ctx, subject)
}

// mention names a topic only to a caller who may know of it.
func (v *View) mention(t NamingTopic) string {
	if v.access.AllowsTopic(t.Topic) {
		return "topic '" + t.Topic + "'"
	}
	return "a topic"
}

// ambiguities returns why a subject's next version would make records without a schema id ambiguous.
func (v *View) ambiguities(ctx context.Context, subject string, c *candidate) ([]string, error) {
	history := v.state.History(subject)
	if len(history) == 0 {
		return nil, nil
	}
	topics, err := v.topicsNaming(ctx, subject)
	if err != nil {
		return nil, err
	}

	next := history[len(history)-1].Number + 1
	for _, t := range topics {
		if !t.Subject.Includes(next) {
			continue
		}
		reader, err := unprefixed.Load(ctx, v.registry.store, unprefixed.Versions{Subject: t.Subject}.With(history))
		if err != nil {
			return nil, err
		}
		if id, found := reader.Conflict(c.schema); found {
			return []string{fmt.Sprintf("%s has records without a schema id, to which the new schema gives another "+
				"meaning than schema %s: add a field instead of changing one, or leave one of the versions out of the "+
				"topic's %s", v.mention(t), id, t.VersionsSetting)}, nil
		}
	}
	return nil, nil
}

// checkNotDecoding refuses to forget versions of one subject with which a topic's records may have been written.
func (v *View) checkNotDecoding(ctx context.Context, versions []schemastore.Version) error {
	topics, err := v.topicsNaming(ctx, versions[0].Subject)
	if err != nil {
		return err
	}

	for _, t := range topics {
		for _, version := range versions {
			if t.Subject.Includes(version.Number) {
				return Errorf(StillReferenced, "Version %d of subject '%s' decodes the records of %s. If none was written "+
					"with it, leave it out of the topic's %s first.",
					version.Number, version.Subject, v.mention(t), t.VersionsSetting)
			}
		}
	}
	return nil
}
