package topics

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// CompactionWarning says so if some changes turn compaction on for a topic, which deletes its records without a key.
// It returns "" otherwise, and if the user may not read the settings.
func CompactionWarning(ctx context.Context, admin *kadm.Client, topic string, changes []kadm.AlterConfig) string {
	addsCompaction := func(c kadm.AlterConfig) bool {
		return c.Value != nil && compacts(Setting{Name: c.Name, Value: *c.Value})
	}
	if !slices.ContainsFunc(changes, addsCompaction) {
		return ""
	}

	settings, err := Settings(ctx, admin, topic)
	if err != nil || slices.ContainsFunc(settings, compacts) {
		return ""
	}
	return "topic " + topic + ": compaction deletes every record without a key, and all but the latest record of each key"
}

func compacts(s Setting) bool {
	return s.Name == "cleanup.policy" && strings.Contains(s.Value, "compact")
}
