package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type (
	streamsBeat = kmsg.StreamsGroupHeartbeatRequest
	subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	copartition = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
)

// thread is a member of a streams group. It takes and gives up tasks at once.
type thread struct {
	*conn
	group, id, process string
	instance           *string
	source             topic
	topology           []subtopology

	epoch, endpointsEpoch int32
	active, standby       []kmsg.TaskIDs
	endpoints             []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
}

// threadOf returns a member that has not joined yet. It reads one topic, and has no state.
func (c *conn) threadOf(group string, t topic) *thread {
	return &thread{
		conn: c, group: group, id: newName(), process: newName(), source: t,
		topology: []subtopology{{SubtopologyID: "0", SourceTopics: []string{t.name}}},
		active:   []kmsg.TaskIDs{}, standby: []kmsg.TaskIDs{},
	}
}

// newThread is threadOf for a new topic of two partitions, and a new group that assigns without delay.
func (c *conn) newThread(settings ...change) *thread {
	settings = append(settings, set("streams.initial.rebalance.delay.ms", "0"), set("streams.assignment.interval.ms", "0"))
	return c.threadOf(c.newGroupWith(settings...), c.knownTopic(newName(), 2))
}

// knownTopic creates a topic that the group coordinator knows. Kafka's does once a later topic is visible.
func (c *conn) knownTopic(name string, partitions int32) topic {
	c.create(name, partitions)
	id := c.awaitTopic(name, int(partitions))
	c.newTopic()
	return topic{name: name, id: id}
}

// withStore gives the last subtopology a changelog.
func (m *thread) withStore() *thread {
	m.topology[len(m.topology)-1].StateChangelogTopics = []kmsg.TopicInfo{
		{Topic: m.group + "-changelog", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}},
	}
	return m
}

// repartitioned adds a subtopology behind a repartition topic. It is joined with the given source topics.
func (m *thread) repartitioned(partitions int32, joined ...string) *thread {
	name := m.group + "-repartition"
	next := subtopology{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: name, NumPartitions: partitions}}}
	if len(joined) > 0 {
		next.SourceTopics = joined
		next.CopartitionGroups = []copartition{{SourceTopics: []int16{0, 1}[:len(joined)], RepartitionSourceTopics: []int16{0}}}
	}
	m.topology[0].RepartitionSinkTopics = []string{name}
	m.topology = append(m.topology, next)
	return m
}

// colleague returns a member of another process of the same application.
func (m *thread) colleague() *thread {
	other := m.threadOf(m.group, m.source)
	other.topology = slices.Clone(m.topology)
	return other
}

func (m *thread) request() *streamsBeat {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID = 1, m.group, m.id, m.instance
	req.MemberEpoch, req.EndpointInformationEpoch = m.epoch, m.endpointsEpoch
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = m.active, m.standby, []kmsg.TaskIDs{}
	if m.epoch == 0 {
		req.RebalanceTimeoutMillis = 30_000
		req.ProcessID = &m.process
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: m.topology}
	}
	return req
}

// exchange sends a heartbeat and applies the response.
func (m *thread) exchange(changes ...func(*streamsBeat)) *kmsg.StreamsGroupHeartbeatResponse {
	m.t.Helper()
	req := m.request()
	for _, change := range changes {
		change(req)
	}

	r := ask[*kmsg.StreamsGroupHeartbeatResponse](m.conn, req)
	if r.ErrorCode == 0 {
		m.epoch, m.endpointsEpoch = r.MemberEpoch, r.EndpointInformationEpoch
	}
	if r.ActiveTasks != nil {
		m.active, m.standby = r.ActiveTasks, r.StandbyTasks
	}
	if r.PartitionsByUserEndpoint != nil {
		m.endpoints = r.PartitionsByUserEndpoint
	}
	return r
}

var streamsStatuses = []string{"STALE_TOPOLOGY", "MISSING_SOURCE_TOPICS", "INCORRECTLY_PARTITIONED_TOPICS",
	"MISSING_INTERNAL_TOPICS", "SHUTDOWN_APPLICATION", "ASSIGNMENT_DELAYED", "MISSING_CLIENT_TAGS"}

// beat is exchange, and describes the response.
func (m *thread) beat(changes ...func(*streamsBeat)) string {
	m.t.Helper()
	r := m.exchange(changes...)
	if r.ErrorCode != 0 {
		return code(r.ErrorCode)
	}

	s := fmt.Sprint("epoch ", r.MemberEpoch)
	if r.ActiveTasks != nil {
		s += fmt.Sprint(" ", taskNames(r.ActiveTasks))
	}
	for _, status := range r.Status {
		s += " " + streamsStatuses[status.StatusCode]
	}
	return s
}

// withEndpoint is not the default, because Kafka 4.4 fails on an endpoint while a source topic is missing.
func (m *thread) withEndpoint(req *streamsBeat) {
	req.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: m.process, Port: 40000}
}

func withEpoch(epoch int32) func(*streamsBeat) { return func(r *streamsBeat) { r.MemberEpoch = epoch } }

func taskNames(tasks []kmsg.TaskIDs) (names []string) {
	for _, t := range tasks {
		for _, p := range t.Partitions {
			names = append(names, fmt.Sprintf("%s_%d", t.SubtopologyID, p))
		}
	}
	slices.Sort(names)
	return names
}

// running lets the member and others send heartbeats until the group is stable.
func (m *thread) running(others ...*thread) *thread {
	m.t.Helper()
	m.eventually("the group is stable", func() bool {
		for _, one := range append([]*thread{m}, others...) {
			if r := one.exchange(); r.ErrorCode != 0 {
				m.t.Fatalf("heartbeat: %s: %s", code(r.ErrorCode), text(r.ErrorMessage))
			}
		}
		return m.described().State == "Stable"
	})
	return m
}

// awaitDetail sends heartbeats until a status mentions something.
func (m *thread) awaitDetail(part string) {
	m.t.Helper()
	m.eventually("a status mentions "+part, func() bool { return strings.Contains(fmt.Sprint(m.exchange().Status), part) })
}

func streamsGroupDescribe(group string) *kmsg.StreamsGroupDescribeRequest {
	return &kmsg.StreamsGroupDescribeRequest{
		Version: 1, Groups: []string{group}, IncludeAuthorizedOperations: true, IncludeTopologyDescription: true,
	}
}

func (m *thread) described() kmsg.StreamsGroupDescribeResponseGroup {
	m.t.Helper()
	return ask[*kmsg.StreamsGroupDescribeResponse](m.conn, streamsGroupDescribe(m.group)).Groups[0]
}

// commit commits offset 7 of a partition of the source topic.
func (m *thread) commit(version int16, epoch, partition int32) string {
	req := commitTo(version, m.group, m.source, 7)
	req.MemberID, req.Generation = m.id, epoch
	req.Topics[0].Partitions[0].Partition = partition
	return m.committed(req)
}

// streamsSweeps are the APIs of streams groups.
var streamsSweeps = map[kmsg.Key]sweep{
	kmsg.StreamsGroupHeartbeat: {
		good: func(c *conn, _ int16, t topic) kmsg.Request { return c.threadOf(c.newGroup(), t).request() },
		bad:  func(c *conn, _ int16) kmsg.Request { return c.threadOf(c.newGroup(), topic{name: "a b"}).request() },
		want: "STREAMS_INVALID_TOPOLOGY",
	},
	kmsg.StreamsGroupDescribe: {
		good: func(c *conn, _ int16, t topic) kmsg.Request {
			m := c.threadOf(c.newGroup(), t)
			m.beat()
			return streamsGroupDescribe(m.group)
		},
		bad:  func(c *conn, _ int16) kmsg.Request { return streamsGroupDescribe(c.newGroup()) },
		want: "GROUP_ID_NOT_FOUND",
	},
}
