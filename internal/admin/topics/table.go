package topics

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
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
	case format.Auto:
		return topicconfig.AutoFormat
	case format.ValueSchema:
		return "schema"
	case format.RawValues || !c.RemoteTypedColumns:
		return "raw"
	}
	return "json"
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
