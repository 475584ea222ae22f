package doctor

import (
	"context"
	"slices"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
)

// A check names only the topics that Options.Access allows. Free text that can name any topic goes through detail.

// hides reports whether the caller may not know of a topic.
func (d diagnosis) hides(topic string) bool { return !d.access.AllowsTopic(topic) }

// visibleTopics returns the topics that the caller may know of, with resolved settings.
func (d diagnosis) visibleTopics(ctx context.Context, client rueidis.Client) ([]*metadata.Topic, error) {
	topics, err := backend.ResolvedTopics(ctx, d.Config, client)
	return slices.DeleteFunc(topics, func(t *metadata.Topic) bool { return d.hides(t.Name) }), err
}

// detail returns a text that may name any topic, such as an error with a table's path, unless ACLs apply to the caller.
func (d diagnosis) detail(text string) string {
	if d.access.Unrestricted() {
		return text
	}
	return "only a super user sees the details"
}

// accessNotice says that a clean result may not cover all topics.
func (d diagnosis) accessNotice() []Finding {
	if d.access.Unrestricted() {
		return nil
	}
	return []Finding{Check{Area: "topics"}.Pass("any topics that ACLs hide from you are left out")}
}
