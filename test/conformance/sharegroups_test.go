package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type shareBeat = kmsg.ShareGroupHeartbeatRequest

func shareGroupRows() []row {
	return slices.Concat(shareMembershipRows(), shareTypeRows(), shareOffsetRows(), shareSettingRows())
}

func shareMembershipRows() []row {
	joining := func(change func(*shareBeat)) func(*conn) string {
		return func(c *conn) string {
			req := c.sharerOf(c.newGroup(), topic{name: newName()}).beatRequest()
			change(req)
			return c.codeOf(req, 1)
		}
	}
	beating := func(change func(*shareBeat)) func(*conn) string {
		return func(c *conn) string {
			req := c.newSharer().beatRequest()
			change(req)
			r := ask[*kmsg.ShareGroupHeartbeatResponse](c, req)
			return fmt.Sprintf("%s interval %d assignment %t", code(r.ErrorCode), r.HeartbeatIntervalMillis, r.Assignment != nil)
		}
	}
	return []row{
		{name: "joins for a missing topic", do: joining(func(*shareBeat) {}), want: "OK"},
		{name: "empty group id", do: joining(func(r *shareBeat) { r.GroupID = "" }), want: "INVALID_REQUEST"},
		{name: "empty member id", do: joining(func(r *shareBeat) { r.MemberID = "" }), want: "INVALID_REQUEST"},
		{name: "long member id", do: joining(func(r *shareBeat) { r.MemberID = strings.Repeat("m", 37) }), want: "INVALID_REQUEST"},
		{name: "empty rack", do: joining(func(r *shareBeat) { r.RackID = new("") }), want: "INVALID_REQUEST"},
		{name: "joins without topics", do: joining(func(r *shareBeat) { r.SubscribedTopicNames = []string{} }), want: "INVALID_REQUEST"},
		{name: "epoch -2", do: joining(func(r *shareBeat) { r.MemberEpoch = -2 }), want: "INVALID_REQUEST"},
		{name: "leaves an unknown group", do: joining(func(r *shareBeat) { r.MemberEpoch = -1 }), want: "GROUP_ID_NOT_FOUND"},
		{name: "nothing new", do: beating(func(*shareBeat) {}), want: "OK interval 5000 assignment false"},
		{name: "unknown member", do: beating(func(r *shareBeat) { r.MemberID = "nobody" }), want: "UNKNOWN_MEMBER_ID interval 0 assignment false"},
		{name: "epoch too new", do: beating(func(r *shareBeat) { r.MemberEpoch += 5 }), want: "FENCED_MEMBER_EPOCH interval 0 assignment false"},
		{name: "leaves", do: beating(func(r *shareBeat) { r.MemberEpoch = -1 }), want: "OK interval 0 assignment false"},
		{name: "described", do: func(c *conn) string { return c.describedShareGroup(c.newSharer().colleague().group) },
			want: "OK Stable by simple operations 3400, /127.0.0.1 has 1 of 1 topics, /127.0.0.1 has 1 of 1 topics"},
		{name: "described when empty", do: func(c *conn) string { return c.describedShareGroup(c.newSharer().leave().group) },
			want: "OK Empty by simple operations 3400"},
		{name: "listed", do: func(c *conn) string {
			group := c.newSharer().group
			listed := ask[*kmsg.ListGroupsResponse](c, &kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"Share"}}).Groups
			g := listed[slices.IndexFunc(listed, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == group })]
			return g.GroupType + " " + g.GroupState + " " + g.ProtocolType
		}, want: "share Stable share"},
	}
}

func (c *conn) describedShareGroup(group string) string {
	g := ask[*kmsg.ShareGroupDescribeResponse](c, shareGroupDescribe(group)).Groups[0]
	words := []string{fmt.Sprintf("%s %s by %s operations %d", code(g.ErrorCode), g.GroupState, g.Assignor, g.AuthorizedOperations)}
	for _, m := range g.Members {
		words = append(words, fmt.Sprintf("%s has %d of %d topics", m.ClientHost, len(m.Assignment.TopicPartitions), len(m.SubscribedTopicNames)))
	}
	return strings.Join(words, ", ")
}

// shareTypeRows send each type of group the requests of the others.
func shareTypeRows() []row {
	toShare := func(v int16, request func(m *sharer) kmsg.Request) func(*conn) string {
		return func(c *conn) string { return c.codeOf(request(c.newSharer().leave()), v) }
	}
	toOther := func(v int16, request func(m *sharer) kmsg.Request) func(*conn) string {
		return func(c *conn) string { return c.codeOf(request(c.sharerOf(c.newCommitted(), c.newTopic())), v) }
	}
	return []row{
		{name: "JoinGroup into it", do: toShare(9, func(m *sharer) kmsg.Request { return joinAs(m.group, "") }), want: "INCONSISTENT_GROUP_PROTOCOL"},
		{name: "ConsumerGroupHeartbeat into it", do: toShare(1, func(m *sharer) kmsg.Request { return m.consumerOf(m.group, m.topic).joinRequest() }), want: "GROUP_ID_NOT_FOUND"},
		{name: "OffsetCommit to it", do: toShare(9, func(m *sharer) kmsg.Request { return commitTo(9, m.group, m.topic, 1) }), want: "GROUP_ID_NOT_FOUND"},
		{name: "OffsetFetch of it", do: toShare(9, func(m *sharer) kmsg.Request { return fetchOffsets(9, m.group, m.topic) }), want: "OK"},
		{name: "OffsetDelete of it", do: toShare(0, func(m *sharer) kmsg.Request { return deleteOffsets(m.group, m.topic) }), want: "GROUP_ID_NOT_FOUND"},
		{name: "DescribeGroups of it", do: toShare(6, func(m *sharer) kmsg.Request { return describeGroups(6, m.group) }), want: "GROUP_ID_NOT_FOUND"},
		{name: "ConsumerGroupDescribe of it", do: toShare(1, func(m *sharer) kmsg.Request { return consumerGroupDescribe(1, m.group) }), want: "GROUP_ID_NOT_FOUND"},
		{name: "joins a consumer group", do: toOther(1, func(m *sharer) kmsg.Request { return m.beatRequest() }), want: "GROUP_ID_NOT_FOUND"},
		{name: "describes a consumer group", do: toOther(1, func(m *sharer) kmsg.Request { return shareGroupDescribe(m.group) }), want: "GROUP_ID_NOT_FOUND"},
		{name: "resets a consumer group", do: toOther(0, func(m *sharer) kmsg.Request { return alterShareOffsets(m.group, m.topic, 0, 0) }), want: "GROUP_ID_NOT_FOUND"},
		{name: "deletes offsets of a consumer group", do: toOther(0, func(m *sharer) kmsg.Request { return deleteShareOffsets(m.group, m.topic) }), want: "GROUP_ID_NOT_FOUND"},
	}
}

func shareOffsetRows() []row {
	// after has a member accept records a, b and d, and then does something.
	after := func(then func(m *sharer) string) func(*conn) string {
		return func(c *conn) string {
			m := c.newSharer()
			m.take()
			m.acknowledge(acked(0, 1, accept), acked(3, 3, accept))
			return then(m)
		}
	}
	again := func(m *sharer) string { return m.colleague().take() }
	deleted := func(m *sharer) string { return m.codeOf(deleteGroups(2, m.group), 2) }
	return []row{
		{name: "offsets", do: after(func(m *sharer) string { return m.shareOffsets(m.group, m.topic) }), want: "OK, OK lag 2"},
		{name: "all offsets", do: after(func(m *sharer) string { return m.shareOffsets(m.group) }), want: "OK, OK lag 2"},
		{name: "start offset", do: after(func(m *sharer) string {
			return fmt.Sprint(ask[*kmsg.DescribeShareGroupOffsetsResponse](m.conn, describeShareOffsets(m.group)).Groups[0].Topics[0].Partitions[0].StartOffset)
		}), want: "0", korvet: differs("2", "Start offsets")},
		{name: "reset before a fetch", do: func(c *conn) string {
			m := c.newSharer().leave()
			return c.codeOf(alterShareOffsets(m.group, m.topic, 0, 3), 0) + " " + again(m)
		}, want: "OK d#1 e#1"},
		{name: "offsets before a fetch", do: func(c *conn) string { return c.shareOffsets(c.newSharer().group) }, want: "OK, OK lag -1"},
		{name: "offsets of an unknown group", do: func(c *conn) string { return c.shareOffsets(c.newGroup(), c.newTopic()) }, want: "OK, OK lag -1"},
		{name: "all offsets of an unknown group", do: func(c *conn) string { return c.shareOffsets(c.newGroup()) }, want: "OK"},
		{name: "offsets in an unknown topic", do: after(func(m *sharer) string { return m.shareOffsets(m.group, unknownTopic()) }), want: "OK, OK lag -1"},
		{name: "a new member continues", do: after(func(m *sharer) string { return again(m.leave()) }), want: "c#2 e#2"},
		{name: "reset with a member", do: after(func(m *sharer) string { return m.codeOf(alterShareOffsets(m.group, m.topic, 0, 0), 0) }), want: "NON_EMPTY_GROUP"},
		{name: "reset", do: after(func(m *sharer) string {
			return m.leave().codeOf(alterShareOffsets(m.group, m.topic, 0, 1), 0) + " " + again(m)
		}), want: "OK c#2 e#2", korvet: differs("OK b#1 c#1 d#1 e#1", "Start offsets")},
		{name: "reset of an unknown partition", do: after(func(m *sharer) string { return m.leave().codeOf(alterShareOffsets(m.group, m.topic, 1, 0), 0) }), want: "UNKNOWN_TOPIC_OR_PARTITION"},
		{name: "offsets deleted with a member", do: after(func(m *sharer) string { return m.codeOf(deleteShareOffsets(m.group, m.topic), 0) }), want: "NON_EMPTY_GROUP"},
		{name: "offsets deleted", do: after(func(m *sharer) string {
			return m.leave().codeOf(deleteShareOffsets(m.group, m.topic), 0) + " " + m.shareOffsets(m.group) + " " + again(m)
		}), want: "OK OK c#2 e#2", korvet: differs("OK OK "+fiveRecords, "Start offsets")},
		{name: "offsets deleted in another topic", do: after(func(m *sharer) string { return m.leave().codeOf(deleteShareOffsets(m.group, m.newTopic()), 0) }), want: "UNKNOWN_TOPIC_OR_PARTITION"},
		{name: "deleted with a member", do: after(deleted), want: "NON_EMPTY_GROUP"},
		{name: "deleted", do: after(func(m *sharer) string { return deleted(m.leave()) + " " + m.shareOffsets(m.group, m.topic) }), want: "OK OK, OK lag -1"},
	}
}

func shareSettingRows() (rows []row) {
	for setting, want := range map[string]string{
		"share.auto.offset.reset=by_duration:P1DT2H": "OK", "share.auto.offset.reset=none": "INVALID_CONFIG",
		"share.auto.offset.reset=by_duration:1h": "INVALID_CONFIG", "share.isolation.level=serializable": "INVALID_CONFIG",
		"share.delivery.count.limit=2": "OK", "share.delivery.count.limit=11": "INVALID_CONFIG",
		"share.record.lock.duration.ms=14999": "INVALID_CONFIG", "share.record.lock.duration.ms=60000": "OK",
		"share.partition.max.record.locks=99": "INVALID_CONFIG", "share.partition.max.record.locks=4000": "OK",
		"share.assignment.interval.ms=0": "OK", "errors.deadletterqueue.topic.name=__dlq": "INVALID_CONFIG",
	} {
		name, value, _ := strings.Cut(setting, "=")
		rows = append(rows, row{name: setting, want: want, do: func(c *conn) string {
			return c.alter(alterConfigs(1, kmsg.ConfigResourceTypeGroupConfig, c.newGroup(), set(name, value)))
		}})
	}
	return rows
}
