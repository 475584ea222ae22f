package api

import (
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/dispatch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// shareRoutes returns the routes of share groups. Kafka's keys 83 to 87 are for its share coordinator, which is not
// needed here.
func shareRoutes(h *handlers, d *requestDecoder) []route {
	return []route{
		{key: 76, min: 1, max: 1, name: "ShareGroupHeartbeat", serve: async(d, h.shareGroups.shareGroupHeartbeat),
			needs: needs{group: acl.Read, topic: acl.Describe}},
		{key: 77, min: 1, max: 1, name: "ShareGroupDescribe", serve: inline(d, h.shareGroups.shareGroupDescribe),
			needs: needs{group: acl.Describe, topic: acl.Describe}},
		{key: 78, min: 1, max: 2, name: "ShareFetch", serve: h.shareFetch.shareFetch,
			needs: needs{group: acl.Read, topic: acl.Read}},
		{key: 79, min: 1, max: 2, name: "ShareAcknowledge", serve: async(d, h.shareFetch.shareAcknowledge),
			needs: needs{group: acl.Read, topic: acl.Read}},
		{key: 90, min: 0, max: 1, name: "DescribeShareGroupOffsets",
			serve: inline(d, h.shareGroups.describeShareGroupOffsets),
			needs: needs{group: acl.Describe, topic: acl.Describe}},
		{key: 91, min: 0, max: 0, name: "AlterShareGroupOffsets",
			serve: inline(d, h.shareGroups.alterShareGroupOffsets),
			needs: needs{group: acl.Read, topic: acl.Read}, changes: audited(alteredShareOffsets)},
		{key: 92, min: 0, max: 0, name: "DeleteShareGroupOffsets",
			serve: inline(d, h.shareGroups.deleteShareGroupOffsets),
			needs: needs{group: acl.Delete, topic: acl.Read}, changes: audited(deletedShareOffsets)},
	}
}

// maxShareMemberID is the length of a UUID's longest text form.
const maxShareMemberID = 36

// checkShareMember authorizes the group of a member's request, and validates the ids.
func checkShareMember(c *call, group, member *string) error {
	if group == nil {
		return refuse(kerr.InvalidRequest, "Invalid group id in the request.")
	}
	if err := c.authorize(acl.Group, *group); err != nil {
		return err
	}
	if id := pointer.OrZero(member); id == "" || utf8.RuneCountInString(id) > maxShareMemberID {
		return refuse(kerr.InvalidRequest, "Invalid member id in the request.")
	}
	return checkGroupResource(*group)
}

// shareLocator returns dispatch.Request.Locate for a call. It uses the caller's current rights, since a fetch may wait.
func (h *shareFetchHandler) shareLocator(c *call) func(dispatch.Key) (share.Source, error) {
	return func(key dispatch.Key) (_ share.Source, err error) {
		c.access, err = h.acls.Access(c.ctx, c.req.Conn.Caller)
		if err != nil {
			return share.Source{}, err
		}
		v, err := h.lookup.viewByID(c, key.Topic)
		if err != nil {
			return share.Source{}, err
		}
		if !v.has(key.Partition) {
			return share.Source{},
				fmt.Errorf("partition %d of %d: %w", key.Partition, v.Partitions, partition.ErrUnknownPartition)
		}
		// Rebuilt batches stay uncompressed whatever compression.type says, so that members can get parts of them.
		return share.Source{Ref: v.ref(key.Partition), Encoding: partition.ReadRequest{
			Values: v.values, LogAppendTime: v.LogAppendTime, AppendTimeHeader: v.AppendTimestampHeader,
		}}, nil
	}
}

// byTopic groups results by topic, in the order of first occurrence.
func byTopic(results []dispatch.Result) (topics [][]dispatch.Result) {
	index := map[[16]byte]int{}
	for _, r := range results {
		i, found := index[r.Topic]
		if !found {
			i = len(topics)
			index[r.Topic] = i
			topics = append(topics, nil)
		}
		topics[i] = append(topics[i], r)
	}
	return topics
}

// reportShareResult counts a partition's errors, and returns the value of both fields of its CurrentLeader. A broker
// does not know another leader's epoch, so -1 sends the client to Metadata. As in Kafka, the fields are otherwise 0.
func (h *shareFetchHandler) reportShareResult(c *call, operation string, r *dispatch.Result) (leader int32) {
	for _, err := range []error{r.AckErr, r.Err} {
		if err != nil {
			h.failures.groupFailed(c, operation, err)
		}
		if fetchErrorCode(err) == kerr.NotLeaderForPartition.Code {
			leader = -1
		}
	}
	return leader
}
