package group

import (
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// response builds the response for a member that joins or stays.
func (s *streamsGroup) response(now time.Time, m *streamsMember, req *HeartbeatRequest, withTasks bool) HeartbeatResponse {
	plan := s.tasks.plan
	r := &StreamsResponse{Statuses: s.statuses(m), Missing: plan.Missing}
	if withTasks {
		r.Assigned = new(s.tasks.assignment(m.assigned, m.standby.assigned))
	}

	if s.endpoints == nil {
		s.endpoints = listEndpoints(s.sorted(), s.tasks)
	}
	r.EndpointsEpoch = s.endpoints.epoch
	if req.Epoch == joinEpoch || req.Streams.EndpointsEpoch != r.EndpointsEpoch {
		r.Endpoints = s.endpoints.list
	}

	// Kafka Streams derives from the interval how long it waits for a source topic, so that wait must not shorten it.
	interval := s.g.set.Streams.Heartbeat
	if plan.Problem == nil || plan.Problem.Code != streams.MissingSourceTopics {
		interval = s.heartbeatInterval(interval, s.timeUntilTargets(now))
	}
	return HeartbeatResponse{MemberID: m.id, Epoch: m.epoch, Interval: interval, Streams: r}
}

// statuses lists the conditions that a member should know of.
func (s *streamsGroup) statuses(m *streamsMember) (list []streams.Status) {
	add := func(code streams.StatusCode, format string, args ...any) {
		list = append(list, *streams.Statusf(code, format, args...))
	}

	if current := s.tasks.topology.Epoch; m.topologyEpoch < current {
		add(streams.StaleTopology, "The member has topology epoch %d, and the group %d.", m.topologyEpoch, current)
	}
	if s.targetsOutdated() {
		add(streams.AssignmentDelayed, "The group waits for more members before it assigns tasks.")
	}
	if problem := s.tasks.plan.Problem; problem != nil {
		list = append(list, *problem)
	}
	if m.shutdownBy != "" {
		add(streams.ShutdownApplication, "Member %s has failed, and asks the whole application to stop.", m.shutdownBy)
	}

	missing := slices.DeleteFunc(slices.Clone(s.rules.Tags), func(tag string) bool {
		_, has := m.tags[tag]
		return has
	})
	if len(missing) > 0 {
		add(streams.MissingClientTags, "Standbys are spread by tags that this instance lacks: set client.tag.%s.",
			strings.Join(missing, ", client.tag."))
	}
	return list
}

// endpointList tells each instance where to send interactive queries.
type endpointList struct {
	list []EndpointPartitions
	// epoch is a checksum of list, or 0 if that is empty. Members only send it back. A counter could repeat a value for
	// another list after the coordinator has moved, and members would then query the wrong instances.
	epoch int32
}

func listEndpoints(members []*streamsMember, tasks *taskIndex) *endpointList {
	e := &endpointList{list: []EndpointPartitions{}}
	for _, m := range members {
		if m.endpoint != nil {
			e.list = append(e.list, EndpointPartitions{
				Endpoint: *m.endpoint, Active: tasks.inputsOf(m.assigned), Standby: tasks.inputsOf(m.standby.assigned),
			})
		}
	}

	if len(e.list) > 0 {
		e.epoch = max(1, int32(crc32.ChecksumIEEE(encode(e.list))>>1))
	}
	return e
}
