package config

import (
	"math"
	"time"
)

// Streams holds the settings of streams groups.
type Streams struct {
	// Each default is followed by the bounds for a group's own value.
	Session, MinSession, MaxSession       time.Duration
	Heartbeat, MinHeartbeat, MaxHeartbeat time.Duration
	Standbys, MaxStandbys                 int

	InitialDelay       time.Duration
	AssignmentInterval time.Duration
	Tags               string // separated by commas
}

const streamsPrefix = "korvet.broker.group-streams-"

// streamsSettings returns the rows for streams groups.
func streamsSettings() []setting {
	return []setting{
		{name: streamsPrefix + "session-timeout-ms", kafka: "group.streams.session.timeout.ms", def: "45s",
			field: func(c *Config) any { return &c.Streams.Session }, check: between(1, math.MaxInt32),
			doc: "Session timeout of a streams group's members."},
		{name: streamsPrefix + "min-session-timeout-ms", kafka: "group.streams.min.session.timeout.ms", def: "45s",
			field: func(c *Config) any { return &c.Streams.MinSession }, check: between(1, math.MaxInt32),
			doc: "Lowest `streams.session.timeout.ms` that a group may set."},
		{name: streamsPrefix + "max-session-timeout-ms", kafka: "group.streams.max.session.timeout.ms", def: "1m",
			field: func(c *Config) any { return &c.Streams.MaxSession }, check: between(1, math.MaxInt32),
			doc: "Highest `streams.session.timeout.ms` that a group may set."},
		{name: streamsPrefix + "heartbeat-interval-ms", kafka: "group.streams.heartbeat.interval.ms", def: "5s",
			field: func(c *Config) any { return &c.Streams.Heartbeat }, check: between(1, math.MaxInt32),
			doc: "Heartbeat interval of a streams group's members."},
		{name: streamsPrefix + "min-heartbeat-interval-ms", kafka: "group.streams.min.heartbeat.interval.ms", def: "5s",
			field: func(c *Config) any { return &c.Streams.MinHeartbeat }, check: between(1, math.MaxInt32),
			doc: "Lowest `streams.heartbeat.interval.ms` that a group may set."},
		{name: streamsPrefix + "max-heartbeat-interval-ms", kafka: "group.streams.max.heartbeat.interval.ms", def: "15s",
			field: func(c *Config) any { return &c.Streams.MaxHeartbeat }, check: between(1, math.MaxInt32),
			doc: "Highest `streams.heartbeat.interval.ms` that a group may set."},
		{name: streamsPrefix + "num-standby-replicas", kafka: "group.streams.num.standby.replicas", def: "0",
			field: func(c *Config) any { return &c.Streams.Standbys }, check: between(0, math.MaxInt32),
			doc: "Copies of each task's state that other instances of a Kafka Streams application keep."},
		{name: streamsPrefix + "max-standby-replicas", kafka: "group.streams.max.standby.replicas", def: "2",
			field: func(c *Config) any { return &c.Streams.MaxStandbys }, check: between(0, math.MaxInt32),
			doc: "Highest `streams.num.standby.replicas` that a group may set."},
		{name: streamsPrefix + "initial-rebalance-delay-ms", kafka: "group.streams.initial.rebalance.delay.ms", def: "3s",
			field: func(c *Config) any { return &c.Streams.InitialDelay }, check: between(0, math.MaxInt32),
			doc: "How long an empty streams group waits for more members before it assigns tasks."},
		{name: streamsPrefix + "assignment-interval-ms", kafka: "group.streams.assignment.interval.ms", def: "1s",
			field: func(c *Config) any { return &c.Streams.AssignmentInterval }, check: between(0, math.MaxInt32),
			doc: "Minimum time between two assignments of a streams group."},
		{name: streamsPrefix + "rack-aware-assignment-tags", kafka: "group.streams.rack.aware.assignment.tags",
			field: func(c *Config) any { return &c.Streams.Tags },
			doc:   "Names of client tags, separated by commas, in which the copies of a task should differ."},
	}
}

func (s *Streams) validate(add func(bad bool, name string, value any, problem string)) {
	add(s.Heartbeat >= s.Session, streamsPrefix+"heartbeat-interval-ms", s.Heartbeat,
		"must be below "+streamsPrefix+"session-timeout-ms, "+s.Session.String())
}
