package topicconfig

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/record"
)

// checkEffect refuses a value that a client gives to one of korvet's own settings, if it cannot take effect. A value that
// the topic has already stays acceptable, so that a topic can always be altered, and can lose its table.
func (s *Schema) checkEffect(topic string, own, old map[string]string, isNewTopic bool) error {
	e := s.Effective(topic, own)
	chosen := s.Chosen(topic, own)
	for _, name := range sortedKeys(chosen) {
		setting, known := s.byName[name]
		asksForNothing := !known || chosen[name] == setting.Default || chosen[name] == old[name]
		if asksForNothing {
			continue
		}
		if reason := e.whyIdle(name, isNewTopic); reason != "" {
			return s.refuse(topic, own, name, "it has no effect, because %s", reason)
		}
	}
	return nil
}

// whyIdle says why a setting with another value than its default does nothing, and how to cure that. It returns "" if the
// setting may take effect.
func (e *Effective) whyIdle(name string, isNewTopic bool) string {
	// The table of an existing topic may have columns from an earlier format.
	lacksColumns := isNewTopic && !e.RemoteTypedColumns
	clustersByColumn := strings.TrimPrefix(strings.ToLower(e.RemoteClusterBy), e.columnPrefix) != "key"
	needsColumns := name == AcceptedMisfits || (name == clusterBy && clustersByColumn)

	switch {
	case name == storageDictionary && e.Layout != record.RecordLayout:
		return fmt.Sprintf("the %s layout compresses whole batches: leave it out, or set %s=record", e.Layout, storageLayout)
	case name == MirrorOverrides && !e.Mirrored:
		return "the topic is no mirror: leave it out"
	case IsTableSetting(name) && !e.RemoteStorage:
		return fmt.Sprintf("the topic has no table: set %s=true", remoteStorageEnable)
	case name == deleteMarkers && !e.columnFormat.Flattened:
		return fmt.Sprintf("only flattened events have markers: set %s=%s", valueUnwrap, FlattenedUnwrap)
	case needsColumns && lacksColumns:
		return fmt.Sprintf("the table has no typed columns: set %s=%s", valueFormat, AutoFormat)
	}
	return ""
}
