package topicconfig

import (
	"maps"
	"slices"
)

const (
	// ValueFormatName is the setting that says how values become typed columns.
	ValueFormatName = valueFormat
	// AutoFormat is its value for an auto table.
	AutoFormat = "auto"
	// AutoPrefix is the prefix of an auto table's fixed columns, unless the topic or the server names another.
	AutoPrefix = "_kafka_"
)

// WantsAutoTable reports whether the topic's table must become an auto table. That changes the names and types of its
// columns, so a server's default applies only to a table that is new, and so has no rows but the pinned prefix.
func (e *Effective) WantsAutoTable(hasRows bool) bool {
	isNew := !hasRows && e.prefixChosen
	return e.ColumnFormat().Auto && (e.autoChosen || isNew)
}

// checkAutoFormat refuses the settings that processes before storage format 8 or 9 do not know.
func (s *Schema) checkAutoFormat(topic string, own map[string]string) error {
	if err := s.Require(AutoTables); err != nil && own[valueFormat] == AutoFormat {
		return s.refuse(topic, own, valueFormat, "%s", err)
	}

	types, _ := parseColumns(own[remoteColumns])
	features := map[string]Feature{localTimestamp: LocalTimestamps, localSeconds: LocalEpochs, localMicros: LocalEpochs}
	for _, field := range slices.Sorted(maps.Keys(types)) {
		if err := s.Require(features[types[field]]); err != nil {
			return s.refuse(topic, own, remoteColumns, "%s", err)
		}
	}
	return nil
}
