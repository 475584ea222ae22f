package api

import (
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// DescribeTopicPartitions (key 75), version 0 (KIP-966), returns partitions in pages, ordered by topic name.

// maxDescribedPartitions bounds the partitions of one response (max.request.partition.size.limit).
const maxDescribedPartitions = 2000

func (h *metadataHandler) describeTopicPartitions(c *call, req *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	if req.Cursor != nil && req.Cursor.Partition < 0 {
		for _, name := range h.describedNames(c, req) {
			resp.Topics = append(resp.Topics,
				describedTopicFailed(name, refuse(kerr.InvalidRequest, "cursor partition must be valid")))
		}
		return resp
	}
	remaining := int(max(1, min(req.ResponsePartitionLimit, maxDescribedPartitions)))
	placed := h.brokers.placement()
	var epochs epochFields
	defer epochs.fill(c.ctx, h.epochs)
	for _, name := range h.describedNames(c, req) {
		from := int32(0)
		if req.Cursor != nil && name == req.Cursor.Topic {
			from = req.Cursor.Partition
		}
		if remaining == 0 {
			resp.NextCursor = nextCursor(name, from)
			return resp
		}
		var t *metadata.Topic
		err := c.authorize(acl.Topic, name)
		if err == nil {
			t, err = h.lookup.existingTopic(c.ctx, name)
		}
		if err != nil {
			resp.Topics = append(resp.Topics, describedTopicFailed(name, err))
			continue
		}
		end := min(int(t.Partitions), int(from)+remaining)
		described := h.describePartitions(t, int(from), end, placed)
		described.AuthorizedOperations = c.access.Operations(acl.Topic, name)
		for i := range described.Partitions {
			epochs.add(t.Name, t.ID, described.Partitions[i].Partition, &described.Partitions[i].LeaderEpoch)
		}
		resp.Topics = append(resp.Topics, described)
		remaining -= max(0, end-int(from))
		if end < int(t.Partitions) {
			resp.NextCursor = nextCursor(name, int32(end))
			return resp
		}
	}
	return resp
}

// describedNames returns the requested topic names from the cursor on, sorted and deduplicated. An empty request
// selects all topics.
func (h *metadataHandler) describedNames(c *call, req *kmsg.DescribeTopicPartitionsRequest) []string {
	var names []string
	for i := range req.Topics {
		names = append(names, req.Topics[i].Topic)
	}
	if len(req.Topics) == 0 {
		for _, t := range h.topics.All() {
			if c.allowed(acl.Topic, t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if req.Cursor != nil {
		names = names[sort.SearchStrings(names, req.Cursor.Topic):]
	}
	return names
}

func (h *metadataHandler) describePartitions(
	t *metadata.Topic, from, end int, placed placement,
) kmsg.DescribeTopicPartitionsResponseTopic {
	r := kmsg.NewDescribeTopicPartitionsResponseTopic()
	r.Topic, r.TopicID = &t.Name, t.ID
	r.IsInternal = t.Internal()
	for i := from; i < end; i++ {
		p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		p.Partition = int32(i)

		set := placed.of(t.ID, p.Partition)
		p.LeaderID, p.ErrorCode = set.leader, set.errorCode
		p.Replicas = set.replicas
		p.ISR = set.inSync
		p.OfflineReplicas = set.offline
		p.EligibleLeaderReplicas, p.LastKnownELR = []int32{}, []int32{}
		r.Partitions = append(r.Partitions, p)
	}
	return r
}

func describedTopicFailed(name string, err error) kmsg.DescribeTopicPartitionsResponseTopic {
	r := kmsg.NewDescribeTopicPartitionsResponseTopic()
	r.Topic, r.ErrorCode = &name, errorCode(err)
	return r
}

func nextCursor(topic string, partition int32) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	c := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	c.Topic, c.Partition = topic, partition
	return &c
}
