package topics

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

const (
	tieringSetting = "remote.storage.enable"
	tablePrefix    = "remote.storage.iceberg."
	formatSetting  = tablePrefix + "value.format"
	unwrapSetting  = tablePrefix + "value.unwrap"
)

// TableSettings returns the topic settings that give a topic a table of one kind.
func TableSettings(kind string) (map[string]string, error) {
	switch kind {
	case "json", "schema", "raw":
		return map[string]string{tieringSetting: "true", formatSetting: kind, unwrapSetting: "none"}, nil
	case "debezium", topicconfig.FlattenedUnwrap: // change events are recognized in any encoding
		return map[string]string{tieringSetting: "true", unwrapSetting: kind}, nil
	}
	return nil, fmt.Errorf("the kind of table must be json, schema, debezium, debezium-flat or raw, not %q", kind)
}

// TableKind returns the kind of table that a topic's settings amount to.
func TableKind(c *topicconfig.Effective) string {
	switch format := c.ColumnFormat(); {
	case format.Debezium:
		return "debezium"
	case format.Flattened:
		return topicconfig.FlattenedUnwrap
	case format.ValueSchema:
		return "schema"
	case format.RawValues || !c.RemoteTypedColumns:
		return "raw"
	}
	return "json"
}

// IsTableSetting reports whether a topic setting applies only to the topic's table.
func IsTableSetting(name string) bool { return strings.HasPrefix(name, tablePrefix) }

// TableWarning says so if a topic has a setting for a table, but no table. It returns "" otherwise.
func TableWarning(settings []Setting) string {
	var unused string
	for _, s := range settings {
		// The target lag is set when a topic becomes tiered, and stays when that ends.
		chosen := s.Source == "topic" && s.Name != tablePrefix+"target.lag.ms"
		if chosen && IsTableSetting(s.Name) {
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
