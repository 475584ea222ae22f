package config

import (
	"math"
	"strings"
)

// groupSettings returns the rows for consumer groups and committed offsets.
func groupSettings() []setting {
	return []setting{
		{name: "korvet.broker.rebalance-delay", kafka: "group.initial.rebalance.delay.ms", def: "3s",
			field: func(c *Config) any { return &c.Groups.RebalanceDelay }, check: between(0, 600_000),
			doc: "How long the first rebalance of an empty group waits for further members (classic protocol)."},
		{name: "korvet.broker.group-min-session-timeout-ms", kafka: "group.min.session.timeout.ms", def: "6s",
			field: func(c *Config) any { return &c.Groups.MinSession }, check: between(1, math.MaxInt32),
			doc: "Shortest session timeout that a member may ask for (classic protocol)."},
		{name: "korvet.broker.group-max-session-timeout-ms", kafka: "group.max.session.timeout.ms", def: "30m",
			field: func(c *Config) any { return &c.Groups.MaxSession }, check: between(1, math.MaxInt32),
			doc: "Longest session timeout that a member may ask for (classic protocol)."},
		{name: "korvet.broker.group-max-size", kafka: "group.max.size", def: "5000",
			field: func(c *Config) any { return &c.Groups.MaxSize }, check: between(1, math.MaxInt32),
			doc: "Maximum members of a classic, consumer or streams group. Further members get GROUP_MAX_SIZE_REACHED."},
		{name: "korvet.broker.group-consumer-session-timeout-ms", kafka: "group.consumer.session.timeout.ms",
			def:   "45s",
			field: func(c *Config) any { return &c.Groups.ConsumerSession }, check: between(1, math.MaxInt32),
			doc: "Session timeout in the consumer protocol (KIP-848)."},
		{name: "korvet.broker.group-consumer-heartbeat-interval-ms", kafka: "group.consumer.heartbeat.interval.ms",
			def:   "5s",
			field: func(c *Config) any { return &c.Groups.ConsumerHeartbeat }, check: between(1, math.MaxInt32),
			doc: "Heartbeat interval in the consumer protocol."},
		{name: "korvet.broker.group-consumer-assignment-interval-ms", kafka: "group.consumer.assignment.interval.ms",
			def:   "1s",
			field: func(c *Config) any { return &c.Groups.AssignmentInterval }, check: between(0, 600_000),
			doc: "Minimum time between assignments in the consumer protocol. Faster changes are combined (KIP-1263)."},
		{name: "korvet.broker.group-consumer-assignors", kafka: "group.consumer.assignors", def: "uniform,range",
			field: func(c *Config) any { return &c.Groups.Assignors }, check: assignors,
			doc: "Comma-separated server-side assignors: uniform, range. The first is the default."},
		{name: "korvet.broker.group-consumer-migration-policy", kafka: "group.consumer.migration.policy",
			def: "bidirectional",
			field: func(c *Config) any {
				return &c.Groups.Migration
			}, check: oneOf("bidirectional", "upgrade", "downgrade", "disabled"),
			doc: "Whether a group with members may go from the classic to the consumer protocol (upgrade), " +
				"back (downgrade), both or neither."},
		{name: "korvet.broker.offsets-retention-minutes", kafka: "offsets.retention.minutes", def: "10080",
			field: func(c *Config) any { return &c.Groups.OffsetsRetentionMinutes }, check: between(1, math.MaxInt32),
			doc: "Minutes that committed offsets are kept after their group becomes empty, " +
				"or after the commit if no member subscribes to the topic."},
		{name: "korvet.broker.offset-metadata-max-bytes", kafka: "offset.metadata.max.bytes", def: "4096",
			field: func(c *Config) any { return &c.Groups.OffsetMetadataMaxBytes }, check: between(0, math.MaxInt16),
			doc: "Maximum size of a commit's metadata. More returns OFFSET_METADATA_TOO_LARGE."},
		{name: "korvet.broker.max-member-metadata-bytes", def: "1MB",
			field: func(c *Config) any { return &c.Groups.MaxMemberMetadataBytes }, check: between(1024, 1<<30),
			doc: "Maximum size of a member's protocols, subscription or topology. More returns INVALID_REQUEST."},
		{name: "korvet.broker.native-groups-interval", def: "1s",
			field: func(c *Config) any { return &c.Groups.NativeInterval }, check: between(0, 3_600_000),
			doc: "Interval at which commits are mirrored to the stream groups `kafka:<group>` (XINFO GROUPS). " +
				"0 disables mirroring."},
	}
}

// assignors checks a list of server-side assignors.
func assignors(v any) string {
	seen := map[string]bool{}
	for name := range strings.SplitSeq(v.(string), ",") {
		name = strings.TrimSpace(name)
		known := name == "uniform" || name == "range"
		if !known || seen[name] {
			return "must be uniform, range or both, separated by a comma"
		}
		seen[name] = true
	}
	return ""
}
