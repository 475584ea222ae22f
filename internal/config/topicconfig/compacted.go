package topicconfig

import (
	"fmt"
	"math"
)

// compacted reports whether a topic's cleanup.policy includes compact.
func (s *Schema) compacted(topic string, own map[string]string) bool {
	return compacts(s.value(topic, own, cleanupPolicy))
}

// checkCompactedTier checks a tiered topic that may be compacted.
func (s *Schema) checkCompactedTier(topic string, own map[string]string) error {
	if !s.compacted(topic, own) {
		return nil
	}
	if s.flag(topic, own, remoteCopyDisable) {
		return fmt.Errorf("%s=true cannot be combined with %s=compact, because a tiered topic is compacted by copying it",
			remoteCopyDisable, cleanupPolicy)
	}
	return nil
}

// CompactsInRedis reports whether the topic is compacted in Redis, where each partition is then one stream.
func (e *Effective) CompactsInRedis() bool { return e.Compact && !e.RemoteStorage }

// CompactsInTable reports whether the topic is compacted as its records are copied to its table.
func (e *Effective) CompactsInTable() bool { return e.Compact && e.RemoteStorage }

// minTargetLagMs is the lowest target lag that a topic may set.
const minTargetLagMs = 1000

// resolveCompactedTier adapts the settings of a topic that is compacted in its table. Consumers get superseded records
// for as long as Redis has them, so copied segments leave it at once unless the topic sets a local retention, and
// max.compaction.lag.ms bounds every wait.
func (e *Effective) resolveCompactedTier(localRetentionSet bool) {
	if !localRetentionSet {
		e.LocalRetentionMs = 0
	}
	if e.MaxCompactionLagMs == math.MaxInt64 {
		return
	}
	bound := func(ms *int64, limit int64) {
		if *ms < 0 || *ms > limit {
			*ms = limit
		}
	}
	bound(&e.LocalRetentionMs, e.MaxCompactionLagMs)
	bound(&e.RemoteCopyLagMs, e.MaxCompactionLagMs)
	bound(&e.RemoteTargetLagMs, max(e.MaxCompactionLagMs, minTargetLagMs))
}
