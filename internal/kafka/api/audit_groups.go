package api

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/util/pointer"
)

// This file has the audit entries of groups and their offsets, apart from OffsetCommit.

func deletedGroups(c *call, _ *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) {
	for _, g := range resp.Groups {
		c.record(c.change("delete", "group", g.Group), g.ErrorCode)
	}
}

// removedMembers leaves out members that leave by themselves. An administrator names a static member without its member
// id, or else gives the reason of Kafka's admin client, "member was removed by an admin".
func removedMembers(c *call, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	for i, m := range req.Members {
		byAdmin := m.MemberID == "" || strings.Contains(pointer.OrZero(m.Reason), "by an admin")
		if !byAdmin {
			continue
		}

		code := resp.ErrorCode
		if i < len(resp.Members) {
			code = resp.Members[i].ErrorCode
		}
		c.record(c.change("remove-member", "group", req.Group).With("member", cmp.Or(m.MemberID, pointer.OrZero(m.InstanceID))), code)
	}
}

func deletedOffsets(c *call, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	e := c.change("delete-offsets", "group", req.Group)
	if resp.ErrorCode != 0 {
		c.record(e, resp.ErrorCode)
		return
	}

	for _, t := range resp.Topics {
		outcomes := partitionOutcomes{}
		for _, p := range t.Partitions {
			outcomes.add(p.Partition, p.ErrorCode)
		}
		c.recordPartitions(e.With("topic", t.Topic), "partitions", outcomes)
	}
}

func alteredShareOffsets(c *call, req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse) {
	e := c.change("set-offsets", "group", req.GroupID)
	if resp.ErrorCode != 0 {
		c.record(e, resp.ErrorCode)
		return
	}

	for i, t := range resp.Topics {
		outcomes := partitionOutcomes{}
		for j, p := range t.Partitions {
			outcomes.addOffset(p.Partition, req.Topics[i].Partitions[j].StartOffset, p.ErrorCode)
		}
		c.recordPartitions(e.With("topic", t.Topic), "offsets", outcomes)
	}
}

func deletedShareOffsets(c *call, req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse) {
	e := c.change("delete-offsets", "group", req.GroupID)
	if resp.ErrorCode != 0 {
		c.record(e, resp.ErrorCode)
		return
	}

	for _, t := range resp.Topics {
		c.record(e.With("topic", t.Topic), t.ErrorCode)
	}
}
