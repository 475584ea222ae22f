package topics

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	tieringSetting = "remote.storage.enable"
	tablePrefix    = "remote.storage.iceberg."
)

// TableKind returns the kind of table that a topic's settings amount to.
func TableKind(c *topicconfig.Effective) string {
	switch format := c.ColumnFormat(); {
	case format.Debezium:
		return "debezium"
	case format.Flattened:
		return topicconfig.FlattenedUnwrap
	case format.RawValues:
		return "raw"
	}
	return topicconfig.AutoFormat
}

// TableWarning says so if a topic has a setting for a table, but no table. It returns "" otherwise.
func TableWarning(settings []Setting) string {
	var unused string
	for _, s := range settings {
		// The target lag is set when a topic becomes tiered, and stays when that ends.
		chosen := s.Source == "topic" && s.Name != tablePrefix+"target.lag.ms"
		if chosen && topicconfig.IsTableSetting(s.Name) {
			unused = s.Name
		}
	}
	if unused == "" || HasTable(settings) {
		return ""
	}
	return fmt.Sprintf("%s has no effect, because the topic has no table: set %s=true", unused, tieringSetting)
}

// HasTable reports whether a topic with these settings has a table.
func HasTable(settings []Setting) bool {
	return slices.ContainsFunc(settings, func(s Setting) bool { return s.Name == tieringSetting && s.Value == "true" })
}

// NoTableAdvice says how to give a topic a table. kind is a value of --table.
func NoTableAdvice(topic, kind string) string {
	return fmt.Sprintf("topic %s has no table: give it one with 'korvet topics alter %[1]s --table %s'", topic, kind)
}

// ByTableName groups the topics by the name that their tables would prefer. It serves only warnings, so the
// result is empty after an error.
func ByTableName(ctx context.Context, admin *kadm.Client) map[string][]string {
	list, _ := List(ctx, admin)
	byTable := map[string][]string{}
	for _, t := range list {
		if !t.Internal {
			name := metadata.TableName(t.Topic)
			byTable[name] = append(byTable[name], t.Topic)
		}
	}
	return byTable
}
