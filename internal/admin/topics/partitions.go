package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// PartitionsWarning says so if more partitions would leave outdated rows in a topic's table, once the topic has some
// changed settings. It returns "" otherwise, and if the user may not read the settings.
func PartitionsWarning(ctx context.Context, admin *kadm.Client, topic string, changes map[string]*string) string {
	settings, _ := Settings(ctx, admin, topic)
	for i, s := range settings {
		if value := changes[s.Name]; value != nil {
			settings[i].Value = *value
		}
	}

	if !HasLatestRows(settings) {
		return ""
	}
	return "topic " + topic + ": " + topicconfig.MorePartitionsWarning
}

// HasLatestRows reports whether a topic with these settings has a table with one row for each key.
func HasLatestRows(settings []Setting) bool {
	return HasTable(settings) && slices.ContainsFunc(settings, compacts)
}
