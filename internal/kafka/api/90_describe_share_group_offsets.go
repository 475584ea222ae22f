package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/share/activity"
	"github.com/korvet-io/korvet/internal/share/offsets"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// DescribeShareGroupOffsets (key 90), versions 0 and 1 (KIP-932). v1 adds the lag (KIP-1226). Null topics mean all. As
// in Kafka, an unknown group, topic or partition has no offsets rather than an error. korvet's own tools ask for more
// with a tagged field; see package activity.

type (
	describedShareTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	describedSharePartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// shareOffsetsQuery describes one group of a request.
type shareOffsetsQuery struct {
	handler      *shareGroupHandler
	call         *call
	withActivity bool
	group        group.Description
}

func (h *shareGroupHandler) describeShareGroupOffsets(
	c *call, req *kmsg.DescribeShareGroupOffsetsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	seen := map[string]bool{}
	for _, g := range req.Groups {
		r := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID}
		err := error(kerr.InvalidRequest) // duplicates would multiply the size of the response
		if !seen[g.GroupID] {
			q := shareOffsetsQuery{handler: h, call: c, withActivity: activity.Requested(&req.UnknownTags)}
			r.Topics, err = q.describe(&g)
		}
		seen[g.GroupID] = true
		if err != nil {
			h.failures.groupFailed(c, "describe_share_group_offsets", err)
			r.Topics = nil
			r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		}
		resp.Groups = append(resp.Groups, r)
	}
	return resp
}

func (q *shareOffsetsQuery) describe(g *kmsg.DescribeShareGroupOffsetsRequestGroup) ([]describedShareTopic, error) {
	var err error
	q.group, err = authorizedGroup(q.call, q.handler.groupAdmin, g.GroupID)
	if err != nil && !errors.Is(err, group.ErrNotFound) {
		return nil, err
	}
	if g.Topics == nil {
		return q.describeAll()
	}
	topics := make([]describedShareTopic, len(g.Topics))
	for i, t := range g.Topics {
		topics[i], err = q.describeTopic(t.Topic, t.Partitions)
		if err != nil {
			return nil, err
		}
	}
	return topics, nil
}

func (q *shareOffsetsQuery) describeAll() (topics []describedShareTopic, err error) {
	refs, err := q.handler.shares.Offsets.Partitions(q.call.ctx, q.group.ShareTopics)
	if err != nil {
		return nil, err
	}
	refs = slices.DeleteFunc(refs, func(ref partition.Ref) bool { return !q.call.allowed(acl.Topic, ref.Topic) })
	for _, p := range q.handler.shares.Offsets.Progress(q.call.ctx, &q.group, refs) {
		if p.Partition == 0 {
			topics = append(topics, describedShareTopic{Topic: p.Topic, TopicID: p.ID})
		}
		t := &topics[len(topics)-1]
		t.Partitions = append(t.Partitions, q.partition(p))
	}
	return topics, nil
}

func (q *shareOffsetsQuery) describeTopic(name string, partitions []int32) (describedShareTopic, error) {
	r := describedShareTopic{Topic: name}
	t, err := q.handler.lookup.authorizedTopic(q.call, false, name, [16]byte{})
	switch {
	case err == nil:
		r.TopicID = t.ID
	case errors.Is(err, metadata.ErrUnknownTopic):
		err = nil
	case !isDenied(err):
		return r, err
	}
	var refs []partition.Ref
	for _, p := range slices.Compact(slices.Sorted(slices.Values(partitions))) {
		if t != nil && q.group.HasShareTopic(t.ID) && p >= 0 && p < t.Partitions {
			refs = append(refs, partition.Ref{Topic: t.Name, ID: t.ID, Partition: p})
			continue
		}
		none := offsets.Progress{Ref: partition.Ref{Partition: p}, Start: -1, Lag: -1, Err: err}
		r.Partitions = append(r.Partitions, q.partition(none))
	}
	if len(refs) > 0 {
		for _, p := range q.handler.shares.Offsets.Progress(q.call.ctx, &q.group, refs) {
			r.Partitions = append(r.Partitions, q.partition(p))
		}
	}
	return r, nil
}

func (q *shareOffsetsQuery) partition(p offsets.Progress) describedSharePartition {
	r := describedSharePartition{
		Partition: p.Partition, StartOffset: p.Start, LeaderEpoch: p.LeaderEpoch, Lag: p.Lag,
		ErrorCode: groupErrorCode(p.Err), ErrorMessage: errorMessage(p.Err),
	}
	if q.withActivity {
		activity.Counts{InFlight: p.InFlight, Redeliveries: p.Redeliveries}.Attach(&r.UnknownTags)
	}
	return r
}
