package conformance

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The acknowledgement types.
const gap, accept, release, reject, renew int8 = 0, 1, 2, 3, 4

type ack = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

func acked(first, last int64, types ...int8) ack {
	return ack{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// sharer is a member of a share group that reads one partition.
type sharer struct {
	*conn
	group, id      string
	topic          topic
	partition      int32
	epoch, session int32
}

// newShareGroup returns an unused group id with settings. Unless they say otherwise, it begins at the log start.
func (c *conn) newShareGroup(settings ...change) string {
	c.t.Helper()
	reset := set("share.auto.offset.reset", "earliest")
	if !slices.ContainsFunc(settings, func(s change) bool { return s.name == reset.name }) {
		settings = append(settings, reset)
	}
	return c.newGroupWith(settings...)
}

// newGroupWith returns the name of a group that has only settings.
func (c *conn) newGroupWith(settings ...change) string {
	c.t.Helper()
	group := c.newGroup()
	if got := c.alter(alterConfigs(1, kmsg.ConfigResourceTypeGroupConfig, group, settings...)); got != "OK" {
		c.t.Fatalf("set %v: %s", settings, got)
	}
	c.eventually("the group has its settings", func() bool {
		described := ask[*kmsg.DescribeConfigsResponse](c, describeConfigs(4, kmsg.ConfigResourceTypeGroupConfig, group))
		return slices.ContainsFunc(described.Resources[0].Configs, func(s kmsg.DescribeConfigsResponseResourceConfig) bool {
			return s.Source == kmsg.ConfigSourceGroupConfig
		})
	})
	return group
}

// sharerOf returns a member that has not joined yet.
func (c *conn) sharerOf(group string, t topic) *sharer {
	return &sharer{conn: c, group: group, id: rand.Text()[:21] + "A", topic: t} // a UUID in base64
}

// newSharer joins a new group, on a new topic with one batch of five records.
func (c *conn) newSharer(settings ...change) *sharer {
	c.t.Helper()
	t := c.newTopic()
	c.must(t, values("a", "b", "c", "d", "e"))
	return c.sharerOf(c.newShareGroup(settings...), t).join()
}

// colleague joins another member, on a connection of its own.
func (m *sharer) colleague() *sharer { return m.another().sharerOf(m.group, m.topic).join() }

func (m *sharer) beatRequest() *kmsg.ShareGroupHeartbeatRequest {
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: m.group, MemberID: m.id, MemberEpoch: m.epoch}
	if m.epoch == 0 {
		req.SubscribedTopicNames = []string{m.topic.name}
	}
	return req
}

// join sends heartbeats until the member has its partition.
func (m *sharer) join() *sharer {
	m.t.Helper()
	m.eventually("the partition is assigned", func() bool {
		r := ask[*kmsg.ShareGroupHeartbeatResponse](m.conn, m.beatRequest())
		if r.ErrorCode != 0 {
			m.t.Fatalf("heartbeat: %s: %s", code(r.ErrorCode), text(r.ErrorMessage))
		}
		m.epoch = r.MemberEpoch
		return r.Assignment != nil && len(r.Assignment.TopicPartitions) > 0 &&
			slices.Contains(r.Assignment.TopicPartitions[0].Partitions, m.partition)
	})
	return m
}

// leave closes the member's session, if it has one, and leaves the group.
func (m *sharer) leave() *sharer {
	m.t.Helper()
	if m.session > 0 {
		m.session = -1
		m.acknowledge()
	}
	if m.epoch = -1; m.codeOf(m.beatRequest(), 1) != "OK" {
		m.t.Fatal("the member cannot leave")
	}
	return m
}

// fetchRequest returns the next request of the session.
func (m *sharer) fetchRequest(acks ...ack) *kmsg.ShareFetchRequest {
	m.session++
	return &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.session - 1, MaxWaitMillis: 100, MinBytes: 1,
		MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topic.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{
			{Partition: m.partition, AcknowledgementBatches: acks},
		}}},
	}
}

func (m *sharer) acknowledgeRequest(acks ...ack) *kmsg.ShareAcknowledgeRequest {
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: m.partition}
	req := &kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.session}
	for _, a := range acks {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a))
		req.IsRenewAck = req.IsRenewAck || slices.Contains(a.AcknowledgeTypes, renew)
	}
	if m.session++; len(acks) > 0 {
		req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.topic.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}}
	}
	return req
}

func (m *sharer) acknowledge(acks ...ack) string { return m.codeOf(m.acknowledgeRequest(acks...), 2) }

// fetch sends one request.
func (m *sharer) fetch(changes ...func(*kmsg.ShareFetchRequest)) string {
	m.t.Helper()
	req := m.fetchRequest()
	for _, change := range changes {
		change(req)
	}
	return m.describeShareFetch(ask[*kmsg.ShareFetchResponse](m.conn, req))
}

const noRecords = "no records"

// take fetches until a response has records or an error.
func (m *sharer) take(changes ...func(*kmsg.ShareFetchRequest)) (got string) {
	m.t.Helper()
	m.eventually("records are acquired", func() bool { got = m.fetch(changes...); return got != noRecords })
	return got
}

// describeShareFetch lists the errors, and the acquired records as value#deliveries.
func (c *conn) describeShareFetch(r *kmsg.ShareFetchResponse) string {
	if r.ErrorCode != 0 {
		return code(r.ErrorCode)
	}
	var words []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.AcknowledgeErrorCode != 0 {
				words = append(words, "acknowledgement "+code(p.AcknowledgeErrorCode))
			}
			if p.ErrorCode != 0 {
				words = append(words, "partition "+code(p.ErrorCode))
			}
			words = append(words, c.acquiredValues(p)...)
		}
	}
	if len(words) == 0 {
		return noRecords
	}
	return strings.Join(words, " ")
}

func (c *conn) acquiredValues(p kmsg.ShareFetchResponseTopicPartition) (words []string) {
	const control = 0x20
	batches, _ := parseBatches(c.t, p.Records)
	found := map[int64]string{}
	for _, b := range batches {
		for _, r := range b.records {
			if b.Attributes&control == 0 {
				found[b.FirstOffset+int64(r.OffsetDelta)] = string(r.Value)
			}
		}
	}
	for _, a := range p.AcquiredRecords {
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			value, ok := found[offset]
			if !ok {
				value = "gap"
			}
			words = append(words, fmt.Sprintf("%s#%d", value, a.DeliveryCount))
		}
	}
	return words
}

func describeShareOffsets(group string, topics ...topic) *kmsg.DescribeShareGroupOffsetsRequest {
	g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
	for _, t := range topics {
		g.Topics = append(g.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.name, Partitions: []int32{0}})
	}
	return &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{g}}
}

// shareOffsets describes a group's lag in partition 0 of topics, or all of them.
func (c *conn) shareOffsets(group string, topics ...topic) string {
	g := ask[*kmsg.DescribeShareGroupOffsetsResponse](c, describeShareOffsets(group, topics...)).Groups[0]
	words := []string{code(g.ErrorCode)}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			words = append(words, fmt.Sprintf("%s lag %d", code(p.ErrorCode), p.Lag))
		}
	}
	return strings.Join(words, ", ")
}

func alterShareOffsets(group string, t topic, partition int32, start int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: t.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: start}},
	}}}
}

func deleteShareOffsets(group string, t topic) *kmsg.DeleteShareGroupOffsetsRequest {
	return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: t.name}}}
}

func shareGroupDescribe(group string) *kmsg.ShareGroupDescribeRequest {
	return &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{group}, IncludeAuthorizedOperations: true}
}
