package topicconfig

import (
	"github.com/korvet-io/korvet/internal/record"
)

// layout returns the effective layout. If that differs from the configured one, reason explains why.
func (s *Schema) layout(topic string, own map[string]string) (layout record.Layout, reason string) {
	layout = record.LayoutNamed(s.value(topic, own, storageLayout))
	switch {
	case layout == record.RecordLayout:
	case Internal(topic):
		return record.RecordLayout, "internal topics need the record layout"
	case s.compacted(topic, own) && !s.flag(topic, own, remoteStorageEnable):
		return record.RecordLayout, "cleanup.policy=compact needs storage.layout=record or " +
			"remote.storage.enable=true, because compaction in Redis removes single records"
	case layout == record.BatchLayout:
	case !s.remote:
		return record.BatchLayout, "the shared layout stores records in the object store, and " +
			"korvet.storage.remote.path is not set"
	case !s.flag(topic, own, remoteStorageEnable):
		return record.BatchLayout, "the shared layout needs remote.storage.enable=true, because its records are " +
			"reconciled into the topic's table"
	case s.flag(topic, own, remoteCopyDisable):
		return record.BatchLayout, "the shared layout needs remote.log.copy.disable=false, because its records are " +
			"reconciled into the topic's table"
	}
	return layout, ""
}

// checkLayout refuses a topic's own layout if it cannot work. An inherited one falls back instead, so that a server
// default does not break applications that create compacted topics.
func (s *Schema) checkLayout(topic string, own map[string]string) error {
	if record.LayoutNamed(own[storageLayout]) == record.RecordLayout {
		return nil
	}
	_, reason := s.layout(topic, own)
	if reason != "" {
		return s.refuse(topic, own, storageLayout, "%s", reason)
	}
	return nil
}

// enableTierIfShared turns the remote tier on for a topic that asks for the shared layout and does not mention the
// tier.
func (s *Schema) enableTierIfShared(topic string, own map[string]string, requested string) {
	_, named := own[remoteStorageEnable]
	if !named && s.remote && !Internal(topic) && requested == record.SharedLayout.String() {
		own[remoteStorageEnable] = "true"
	}
}
