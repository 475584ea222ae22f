package topicconfig

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

// ParseSetting converts the value of a topic setting, as people type it, to the form that Kafka's protocol requires:
// retention.ms=7d, retention.ms=forever and segment.bytes=1Gi become plain numbers. The broker still validates the
// result.
func ParseSetting(name, text string) (string, error) {
	text = units.Trim(text)
	n, err := units.ParseInt(text, 64)
	switch isTime, isSize := strings.HasSuffix(name, ".ms"), strings.HasSuffix(name, ".bytes"); {
	case name == deleteRetentionMs && units.IsForever(text): // Kafka refuses -1 here.
		return longMax, nil
	case err != nil && strings.HasSuffix(name, retentionMs):
		d, failure := units.ParseRetention(text)
		n, err = d.Milliseconds(), failure
	case err != nil && strings.HasSuffix(name, retentionBytes):
		n, err = units.ParseRetentionSize(text)
	case err != nil && isTime:
		d, failure := units.ParseMillis(text)
		n, err = d.Milliseconds(), failure
	case err != nil && isSize:
		n, err = units.ParseSize(text)
	case name == "cleanup.policy": // kafka-configs writes lists in brackets
		return strings.Join(units.SplitList(strings.ToLower(strings.Trim(text, "[]"))), ","), nil
	case strings.HasSuffix(name, "compression.type"), strings.HasSuffix(name, ".format"),
		strings.HasSuffix(name, ".value.unwrap"), name == "storage.layout", name == "schema.validation":
		return strings.ToLower(text), nil
	case !isTime && !isSize:
		return text, nil
	}
	if err != nil {
		return "", fmt.Errorf("%s: %q %w", name, text, err)
	}
	return strconv.FormatInt(n, 10), nil
}

// SettingWarning returns a warning about a typed value that is valid but probably deletes records by mistake, such as
// retention.ms=30. It returns "" for others.
func SettingWarning(name, text string) string {
	var warning string
	switch strings.TrimPrefix(name, "local.") {
	case "retention.ms", TableRetention:
		warning = units.RetentionWarning(text)
	case "retention.bytes":
		warning = units.RetentionSizeWarning(text)
	}
	if warning == "" {
		return ""
	}
	return fmt.Sprintf("%s=%s %s", name, units.Trim(text), warning)
}

// TableSettings returns the topic settings that give a topic a table of one kind.
func TableSettings(kind string) (map[string]string, error) {
	switch kind {
	case AutoFormat, "json", "schema", "raw":
		return map[string]string{remoteStorageEnable: "true", valueFormat: kind, valueUnwrap: "none"}, nil
	case "debezium", FlattenedUnwrap: // change events are recognized in any encoding
		return map[string]string{remoteStorageEnable: "true", valueUnwrap: kind}, nil
	}
	return nil, fmt.Errorf("the kind of table must be auto, json, schema, debezium, debezium-flat or raw, not %q", kind)
}

// IsTableSetting reports whether a topic setting applies only to the topic's table.
func IsTableSetting(name string) bool { return strings.HasPrefix(name, "remote.storage.iceberg.") }
