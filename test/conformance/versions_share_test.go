package conformance

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sweptSharer returns a member of a new group. If the topic does not exist, it reads another with one record.
func (c *conn) sweptSharer(t topic) *sharer {
	found := ask[*kmsg.MetadataResponse](c, withoutAutoCreate(metadataRequest(12, t.name))).Topics[0]
	if found.ErrorCode != 0 || found.TopicID != t.id {
		t = c.newTopic()
		c.must(t, values("v"))
	}
	return c.sharerOf(c.newShareGroup(), t).join()
}

// shareSweeps are the APIs of share groups.
var shareSweeps = map[kmsg.Key]sweep{
	kmsg.ShareGroupHeartbeat: {
		good: func(c *conn, _ int16, t topic) kmsg.Request { return c.sharerOf(c.newGroup(), t).beatRequest() },
		bad: func(c *conn, _ int16) kmsg.Request {
			m := c.sharerOf(c.newGroup(), topic{})
			m.epoch = 5
			return m.beatRequest()
		},
		want: "GROUP_ID_NOT_FOUND",
	},
	kmsg.ShareGroupDescribe: {
		good: func(c *conn, _ int16, t topic) kmsg.Request { return shareGroupDescribe(c.sweptSharer(t).group) },
		bad:  func(c *conn, _ int16) kmsg.Request { return shareGroupDescribe(c.newGroup()) },
		want: "GROUP_ID_NOT_FOUND",
	},
	kmsg.ShareFetch: {
		good: func(c *conn, _ int16, t topic) kmsg.Request {
			req := c.sweptSharer(t).fetchRequest()
			req.MaxWaitMillis = 1
			return req
		},
		bad:  func(c *conn, _ int16) kmsg.Request { return c.sharerOf(c.newGroup(), unknownTopic()).fetchRequest() },
		want: "UNKNOWN_TOPIC_ID",
	},
	kmsg.ShareAcknowledge: {
		good: func(c *conn, _ int16, t topic) kmsg.Request {
			m := c.sweptSharer(t)
			m.take()
			return m.acknowledgeRequest(acked(0, 0, accept))
		},
		bad: func(c *conn, _ int16) kmsg.Request {
			m := c.sharerOf(c.newGroup(), unknownTopic())
			m.session = 1
			return m.acknowledgeRequest(acked(0, 0, accept))
		},
		want: "SHARE_SESSION_NOT_FOUND",
	},
	kmsg.DescribeShareGroupOffsets: {
		good: func(c *conn, _ int16, t topic) kmsg.Request { return describeShareOffsets(c.sweptSharer(t).group, t) },
	},
	kmsg.AlterShareGroupOffsets: {
		good: func(c *conn, _ int16, t topic) kmsg.Request { return alterShareOffsets(c.newGroup(), t, 0, 1) },
		bad:  func(c *conn, _ int16) kmsg.Request { return alterShareOffsets(c.newGroup(), unknownTopic(), 0, 1) },
		want: "UNKNOWN_TOPIC_OR_PARTITION",
	},
	kmsg.DeleteShareGroupOffsets: {
		good: func(c *conn, _ int16, t topic) kmsg.Request {
			group := c.newGroup()
			c.codeOf(alterShareOffsets(group, t, 0, 1), 0)
			return deleteShareOffsets(group, t)
		},
		bad:  func(c *conn, _ int16) kmsg.Request { return deleteShareOffsets(c.newGroup(), c.newTopic()) },
		want: "GROUP_ID_NOT_FOUND",
	},
}

// shareResponseCode is responseCode for the APIs of share groups: the first error at any level.
func shareResponseCode(resp kmsg.Response) (name string, ok bool) {
	var first int16
	switch r := resp.(type) {
	case *kmsg.ShareGroupHeartbeatResponse:
		first = r.ErrorCode
	case *kmsg.ShareGroupDescribeResponse:
		first = r.Groups[0].ErrorCode
	case *kmsg.ShareFetchResponse:
		if first = r.ErrorCode; len(r.Topics) > 0 {
			first = cmp.Or(first, r.Topics[0].Partitions[0].ErrorCode)
		}
	case *kmsg.ShareAcknowledgeResponse:
		if first = r.ErrorCode; len(r.Topics) > 0 {
			first = cmp.Or(first, r.Topics[0].Partitions[0].ErrorCode)
		}
	case *kmsg.DescribeShareGroupOffsetsResponse:
		if first = r.Groups[0].ErrorCode; first == 0 {
			first = r.Groups[0].Topics[0].Partitions[0].ErrorCode
		}
	case *kmsg.AlterShareGroupOffsetsResponse:
		if first = r.ErrorCode; first == 0 {
			first = r.Topics[0].Partitions[0].ErrorCode
		}
	case *kmsg.DeleteShareGroupOffsetsResponse:
		if first = r.ErrorCode; first == 0 {
			first = r.Topics[0].ErrorCode
		}
	default:
		return "", false
	}
	return code(first), true
}
