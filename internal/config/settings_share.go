package config

import (
	"math"
	"time"
)

// Share holds the settings of share groups.
type Share struct {
	Session, Heartbeat time.Duration
	MaxSize            int
	MaxSessions        int

	// Each default is followed by the bounds for a group's own value.
	LockDuration, MinLockDuration, MaxLockDuration time.Duration
	DeliveryLimit, MaxDeliveryLimit                int
	RecordLocks, MaxRecordLocks                    int

	DeadLetterPrefix string
	CreateDeadLetter bool
}

// shareSettings returns the rows for share groups.
func shareSettings() []setting {
	const prefix = "korvet.broker.group-share-"
	return []setting{
		{name: prefix + "session-timeout-ms", kafka: "group.share.session.timeout.ms", def: "45s",
			field: func(c *Config) any { return &c.Share.Session }, check: between(1, math.MaxInt32),
			doc: "Session timeout of a share group's members."},
		{name: prefix + "heartbeat-interval-ms", kafka: "group.share.heartbeat.interval.ms", def: "5s",
			field: func(c *Config) any { return &c.Share.Heartbeat }, check: between(1, math.MaxInt32),
			doc: "Heartbeat interval of a share group's members."},
		{name: prefix + "max-size", kafka: "group.share.max.size", def: "200",
			field: func(c *Config) any { return &c.Share.MaxSize }, check: between(1, 5000),
			doc: "Maximum members of a share group. Further members get GROUP_MAX_SIZE_REACHED."},
		{name: prefix + "max-share-sessions", kafka: "group.share.max.share.sessions", def: "2000",
			field: func(c *Config) any { return &c.Share.MaxSessions }, check: between(1, math.MaxInt32),
			doc: "Maximum share consumers that fetch from this broker. Further ones get SHARE_SESSION_LIMIT_REACHED."},
		{name: prefix + "record-lock-duration-ms", kafka: "group.share.record.lock.duration.ms", def: "30s",
			field: func(c *Config) any { return &c.Share.LockDuration }, check: between(1000, 3_600_000),
			doc: "How long a share consumer has to acknowledge a record before it is delivered again."},
		{name: prefix + "min-record-lock-duration-ms", kafka: "group.share.min.record.lock.duration.ms", def: "15s",
			field: func(c *Config) any { return &c.Share.MinLockDuration }, check: between(1000, 30_000),
			doc: "Lowest `share.record.lock.duration.ms` that a group may set."},
		{name: prefix + "max-record-lock-duration-ms", kafka: "group.share.max.record.lock.duration.ms", def: "1m",
			field: func(c *Config) any { return &c.Share.MaxLockDuration }, check: between(30_000, 3_600_000),
			doc: "Highest `share.record.lock.duration.ms` that a group may set."},
		{name: prefix + "delivery-count-limit", kafka: "group.share.delivery.count.limit", def: "5",
			field: func(c *Config) any { return &c.Share.DeliveryLimit }, check: between(2, 10),
			doc: "How often a record is delivered to a share group before it is given up."},
		{name: prefix + "max-delivery-count-limit", kafka: "group.share.max.delivery.count.limit", def: "10",
			field: func(c *Config) any { return &c.Share.MaxDeliveryLimit }, check: between(5, 25),
			doc: "Highest `share.delivery.count.limit` that a group may set."},
		{name: prefix + "partition-max-record-locks", kafka: "group.share.partition.max.record.locks", def: "2000",
			field: func(c *Config) any { return &c.Share.RecordLocks }, check: between(100, 10_000),
			doc: "Maximum records of a partition that a share group has fetched and not finished."},
		{name: prefix + "max-partition-max-record-locks", kafka: "group.share.max.partition.max.record.locks",
			def:   "4000",
			field: func(c *Config) any { return &c.Share.MaxRecordLocks }, check: between(2000, 10_000),
			doc: "Highest `share.partition.max.record.locks` that a group may set."},
		{name: "korvet.broker.errors-deadletterqueue-topic-name-prefix",
			kafka: "errors.deadletterqueue.topic.name.prefix", def: "dlq.",
			field: func(c *Config) any { return &c.Share.DeadLetterPrefix },
			doc:   "Prefix that the name of a share group's dead-letter topic must have. Empty allows any name."},
		{name: "korvet.broker.errors-deadletterqueue-auto-create-topics-enable",
			kafka: "errors.deadletterqueue.auto.create.topics.enable", def: "false",
			field: func(c *Config) any { return &c.Share.CreateDeadLetter },
			doc:   "Create a share group's dead-letter topic when it is first needed."},
	}
}

func (s *Share) validate(add func(bad bool, name string, value any, problem string)) {
	const prefix = "korvet.broker.group-share-"
	add(s.Heartbeat >= s.Session, prefix+"heartbeat-interval-ms", s.Heartbeat,
		"must be below "+prefix+"session-timeout-ms, "+s.Session.String())
}
