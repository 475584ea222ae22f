package group

import (
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// StreamsSettings are the settings of a streams group.
type StreamsSettings struct {
	Session            time.Duration // group.streams.session.timeout.ms
	Heartbeat          time.Duration // group.streams.heartbeat.interval.ms
	InitialDelay       time.Duration // group.streams.initial.rebalance.delay.ms
	AssignmentInterval time.Duration // group.streams.assignment.interval.ms
	MaxSize            int           // group.max.size
	streams.Rules
}

// StreamsRequest is what a StreamsGroupHeartbeat adds to a HeartbeatRequest. A nil field is unchanged since the last
// heartbeat.
type StreamsRequest struct {
	Topology *streams.Topology // normalized; set exactly if the member joins
	Process  string            // read only if the member joins
	Endpoint *Endpoint
	Tags     map[string]string
	Owned    *streams.Assignment

	Offsets, EndOffsets map[streams.Task]int64 // of the tasks' changelogs, summed
	EndpointsEpoch      int32                  // of the last response
	Shutdown            bool                   // asks all members to stop
}

// StreamsResponse is what a StreamsGroupHeartbeat adds to a HeartbeatResponse. Its slices must not be changed.
type StreamsResponse struct {
	Statuses []streams.Status
	Assigned *streams.Assignment // sorted; nil: unchanged

	EndpointsEpoch int32
	Endpoints      []EndpointPartitions // nil: unchanged

	// Missing lists the internal topics that the caller should create with the member's rights.
	Missing []streams.InternalTopic
}

// Endpoint is where an application serves interactive queries: its application.server.
type Endpoint struct {
	Host string `json:"host"`
	Port uint16 `json:"port"`
}

// EndpointPartitions lists the input partitions whose state one member has, by topic.
type EndpointPartitions struct {
	Endpoint
	Active, Standby map[string][]int32
}

// StreamsDescription is what a streams group adds to a Description.
type StreamsDescription struct {
	Topology *streams.Topology
	Plan     *streams.Plan
}

// StreamsMemberDescription is what a member of a streams group adds to a MemberDescription.
type StreamsMemberDescription struct {
	TopologyEpoch       int32
	Process             string
	Endpoint            *Endpoint
	Tags                map[string]string
	Offsets, EndOffsets map[streams.Task]int64
	Assigned, Target    streams.Assignment // sorted
}
