package api

import (
	"cmp"
	"errors"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// OffsetFetch (key 9), versions 1 to 10.
//
// v2 adds group-level errors and null for all topics, v5 leader epochs (KIP-320), v7 require_stable (KIP-447), v8
// several groups (KIP-709), v9 member epochs (KIP-848) and v10 topic ids. Offsets committed for a deleted topic of the
// same name are not returned.

func (h *offsetHandler) offsetFetch(c *call, req *kmsg.OffsetFetchRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetFetchResponse()
	if c.version() < 8 {
		h.offsetFetchOne(c, req, resp)
		return resp
	}
	resp.Groups = make([]kmsg.OffsetFetchResponseGroup, len(req.Groups))
	seen := make(map[string]bool, len(req.Groups))
	var work []func()
	for i := range req.Groups {
		in, out := &req.Groups[i], &resp.Groups[i]
		if seen[in.Group] { // duplicates would multiply the size of the response
			out.Group, out.ErrorCode = in.Group, kerr.InvalidRequest.Code
			continue
		}
		seen[in.Group] = true
		work = append(work, func() { *out = h.fetchOffsets(c, in, req.RequireStable) })
	}
	if len(work) > 0 {
		inParallel(work)
	}
	return resp
}

// offsetFetchOne serves the versions that name one group.
func (h *offsetHandler) offsetFetchOne(c *call, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	in := kmsg.NewOffsetFetchRequestGroup()
	in.Group = req.Group
	if req.Topics != nil {
		in.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(req.Topics))
		for i := range req.Topics {
			in.Topics[i].Topic, in.Topics[i].Partitions = req.Topics[i].Topic, req.Topics[i].Partitions
		}
	}
	got := h.fetchOffsets(c, &in, req.RequireStable)
	resp.ErrorCode = got.ErrorCode
	if got.ErrorCode != 0 && c.version() < 2 {
		got.Topics = noOffsets(in.Topics, got.ErrorCode)
	}
	resp.Topics = make([]kmsg.OffsetFetchResponseTopic, len(got.Topics))
	for i := range got.Topics {
		t := kmsg.NewOffsetFetchResponseTopic()
		t.Topic = got.Topics[i].Topic
		for _, p := range got.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		resp.Topics[i] = t
	}
}

// fetchOffsets builds the response for one group.
func (h *offsetHandler) fetchOffsets(
	c *call, in *kmsg.OffsetFetchRequestGroup, stable bool,
) kmsg.OffsetFetchResponseGroup {
	out := kmsg.NewOffsetFetchResponseGroup()
	out.Group = in.Group
	query := groupcoord.CommittedRequest{
		Member: group.MemberRef{MemberID: pointer.OrZero(in.MemberID), Generation: in.MemberEpoch}, RequireStable: stable,
	}
	err := c.authorize(acl.Group, in.Group)
	switch {
	case err != nil:
	case in.Topics == nil:
		out.Topics, err = h.fetchAllOffsets(c, in.Group, query)
	default:
		out.Topics, err = h.fetchSomeOffsets(c, in, query)
	}
	if err != nil {
		h.failures.groupFailed(c, "offset_fetch", err)
		out.Topics, out.ErrorCode = nil, groupErrorCode(err)
	}
	return out
}

// fetchSomeOffsets returns the offsets of the requested partitions in request order, with -1 where none is committed.
func (h *offsetHandler) fetchSomeOffsets(
	c *call, in *kmsg.OffsetFetchRequestGroup, query groupcoord.CommittedRequest,
) ([]kmsg.OffsetFetchResponseGroupTopic, error) {
	query.Partitions = []groupcoord.TopicPartition{}
	topics := make([]*metadata.Topic, len(in.Topics))
	out := noOffsets(in.Topics, 0)
	for i := range in.Topics {
		t, err := h.lookup.authorizedTopic(c, c.version() >= 10, in.Topics[i].Topic, in.Topics[i].TopicID)
		switch {
		case errors.Is(err, metadata.ErrUnknownTopicID), isDenied(err):
			failOffsets(&out[i], errorCode(err))
		case errors.Is(err, metadata.ErrUnknownTopic): // it can have no committed offsets
		case err != nil:
			return nil, err
		default:
			topics[i] = t
			for _, p := range in.Topics[i].Partitions {
				query.Partitions = append(query.Partitions, groupcoord.TopicPartition{Topic: t.Name, Partition: p})
			}
		}
	}
	found, err := h.offsets.Committed(c.ctx, in.Group, query)
	if err != nil {
		return nil, err
	}
	byPartition := make(map[groupcoord.TopicPartition]*groupcoord.Offset, len(found))
	for i := range found {
		byPartition[found[i].TopicPartition] = &found[i]
	}
	for i, t := range topics {
		if t == nil {
			continue
		}
		for j := range out[i].Partitions {
			p := &out[i].Partitions[j]
			if o := byPartition[groupcoord.TopicPartition{Topic: t.Name, Partition: p.Partition}]; o != nil &&
				(o.TopicID == t.ID || o.Unstable) {
				*p = fetchedOffset(o)
			}
		}
	}
	return out, nil
}

// fetchAllOffsets returns all offsets of a group, except those of topics that were since deleted or recreated.
func (h *offsetHandler) fetchAllOffsets(
	c *call, name string, query groupcoord.CommittedRequest,
) ([]kmsg.OffsetFetchResponseGroupTopic, error) {
	found, err := h.offsets.Committed(c.ctx, name, query)
	if err != nil {
		return nil, err
	}
	found = slices.Clone(found)
	slices.SortFunc(found, func(a, b groupcoord.Offset) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	var out []kmsg.OffsetFetchResponseGroupTopic
	for i := 0; i < len(found); {
		topic := found[i].Topic
		t, err := h.topics.Topic(c.ctx, topic)
		if err != nil && !errors.Is(err, metadata.ErrUnknownTopic) {
			return nil, err
		}
		id := uuid.Nil
		if t != nil {
			id = t.ID
		}
		r := kmsg.NewOffsetFetchResponseGroupTopic()
		r.Topic, r.TopicID = topic, id
		for ; i < len(found) && found[i].Topic == topic; i++ {
			if t != nil && found[i].TopicID == id {
				r.Partitions = append(r.Partitions, fetchedOffset(&found[i]))
			}
		}
		if len(r.Partitions) > 0 && c.allowed(acl.Topic, topic) {
			out = append(out, r)
		}
	}
	return out, nil
}

func fetchedOffset(o *groupcoord.Offset) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition = o.Partition
	p.Offset, p.LeaderEpoch = o.Offset, o.LeaderEpoch
	p.Metadata = &o.Metadata
	if o.Unstable {
		p.Offset, p.LeaderEpoch = -1, -1
		p.Metadata = new("")
		p.ErrorCode = kerr.UnstableOffsetCommit.Code
	}
	return p
}

// noOffsets builds a response with offset -1 and the given error code for every partition.
func noOffsets(topics []kmsg.OffsetFetchRequestGroupTopic, code int16) []kmsg.OffsetFetchResponseGroupTopic {
	none := ""
	out := make([]kmsg.OffsetFetchResponseGroupTopic, len(topics))
	for i := range topics {
		out[i].Topic, out[i].TopicID = topics[i].Topic, topics[i].TopicID
		out[i].Partitions = make([]kmsg.OffsetFetchResponseGroupTopicPartition, len(topics[i].Partitions))
		for j, p := range topics[i].Partitions {
			out[i].Partitions[j] = kmsg.OffsetFetchResponseGroupTopicPartition{
				Partition: p, Offset: -1, LeaderEpoch: -1, Metadata: &none, ErrorCode: code,
			}
		}
	}
	return out
}

func failOffsets(t *kmsg.OffsetFetchResponseGroupTopic, code int16) {
	for i := range t.Partitions {
		t.Partitions[i].ErrorCode = code
	}
}
