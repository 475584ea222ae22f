package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func streamsGroupRows() []row {
	const invalid = "INVALID_REQUEST"
	return []row{
		{name: "first heartbeat", do: threadJoins(), want: "epoch 2 [0_0 0_1]"},
		{name: "intervals", do: threadIntervals, want: "5000 60000 10000 false"},
		{name: "initial delay", do: func(c *conn) string { return c.threadOf(c.newGroup(), c.knownTopic(newName(), 1)).beat() }, want: "epoch 1 [] ASSIGNMENT_DELAYED"},
		{name: "no member id", do: threadJoins(func(r *streamsBeat) { r.MemberID = "" }), want: invalid},
		{name: "no group id", do: threadJoins(func(r *streamsBeat) { r.Group = "" }), want: invalid},
		{name: "empty instance id", do: threadJoins(func(r *streamsBeat) { r.InstanceID = new("") }), want: invalid},
		{name: "no rebalance timeout", do: threadJoins(func(r *streamsBeat) { r.RebalanceTimeoutMillis = -1 }), want: invalid},
		{name: "no topology", do: threadJoins(func(r *streamsBeat) { r.Topology = nil }), want: invalid},
		{name: "joins with tasks", do: threadJoins(owning("0")), want: invalid},
		{name: "unknown group", do: threadJoins(func(r *streamsBeat) { r.MemberEpoch, r.Topology = 5, nil }),
			want: "GROUP_ID_NOT_FOUND", korvet: differs("UNKNOWN_MEMBER_ID", "A member of an unknown group")},

		{name: "nothing new", do: threadBeats(), want: "epoch 2"},
		{name: "unknown member", do: threadBeats(func(r *streamsBeat) { r.MemberID = "nobody" }), want: "UNKNOWN_MEMBER_ID"},
		{name: "epoch too new", do: threadBeats(withEpoch(9)), want: "FENCED_MEMBER_EPOCH"},
		{name: "epoch too old", do: threadBeats(withEpoch(1)), want: "FENCED_MEMBER_EPOCH"},
		{name: "epoch -1", do: threadBeats(withEpoch(-1)), want: "epoch -1"},
		{name: "epoch -2 without instance id", do: threadBeats(withEpoch(-2)), want: invalid},
		{name: "epoch -3", do: threadBeats(withEpoch(-3)), want: invalid},
		{name: "only active tasks", do: threadBeats(func(r *streamsBeat) { r.StandbyTasks = nil }), want: invalid},
		{name: "a task of another topology", do: threadBeats(owning("7")), want: invalid},

		{name: "a second member", do: threadHandsOver, want: "epoch 3 [], 1 left in epoch 2, epoch 3, epoch 3, 1 taken"},
		{name: "standbys and endpoints", do: threadStandbys, want: "crossed true, 2 endpoints with their tasks, promoted [0_0 0_1] []"},
		{name: "no standby in the same process", do: threadSiblings, want: "1 1 [] []"},
		{name: "missing client tags", do: threadWithoutTags, want: "epoch 2 [0_0 0_1] MISSING_CLIENT_TAGS, epoch 2"},
		{name: "static member", do: threadStatic, want: "UNRELEASED_INSTANCE_ID, epoch -2, epoch 2 [0_0 0_1], FENCED_INSTANCE_ID"},
		{name: "shutdown", do: threadShutdown, want: "epoch 4 [0_0 0_1] SHUTDOWN_APPLICATION, epoch -1, epoch 6 [0_0 0_1]"},
		{name: "joins after a shutdown", do: threadAfterShutdown, want: "epoch 3 [] SHUTDOWN_APPLICATION", korvet: differs("epoch 3 []", "A request to shut down")},

		{name: "commits", do: threadCommits, want: "OK, UNSUPPORTED_VERSION, STALE_MEMBER_EPOCH, UNKNOWN_MEMBER_ID"},
		{name: "commits in an earlier epoch", do: threadCommitsLate, want: "OK, STALE_MEMBER_EPOCH, STALE_MEMBER_EPOCH, OK"},
		{name: "commits another's task", do: threadCommitsForeign, want: "OK", korvet: differs("STALE_MEMBER_EPOCH", "A commit for another member's task")},
		{name: "deleting", do: threadDeletions, want: "NON_EMPTY_GROUP, GROUP_SUBSCRIBED_TO_TOPIC, epoch -1, OK, OK, GROUP_ID_NOT_FOUND"},
		{name: "described", do: threadDescribed, want: "Stable 2 2 sticky 3400 1, member 2 /127.0.0.1 40000 [0_0 0_1] [0_0 0_1] at 42, streams Stable streams, GROUP_ID_NOT_FOUND GROUP_ID_NOT_FOUND"},

		{name: "into an empty classic group", do: threadInto(emptied), want: "epoch 1 [] ASSIGNMENT_DELAYED"},
		{name: "into a classic group with a member", do: threadInto(classicConsumer), want: "GROUP_ID_NOT_FOUND"},
		{name: "into a consumer group", do: threadInto(func(c *conn) string { return c.newConsumer().group }), want: "GROUP_ID_NOT_FOUND"},
		{name: "other protocols into it", do: othersIntoStreams, want: "INCONSISTENT_GROUP_PROTOCOL, GROUP_ID_NOT_FOUND, OK, epoch -1, OK, 7"},

		{name: "too many standbys", do: streamsSetting(set("streams.num.standby.replicas", "3")), want: "INVALID_CONFIG"},
		{name: "short session", do: streamsSetting(set("streams.session.timeout.ms", "6000")), want: "INVALID_CONFIG"},
		{name: "unknown assignor", do: streamsSetting(set("streams.assignor.name", "odd")), want: "INVALID_CONFIG"},
		{name: "a tag is appended", do: streamsSetting(op("streams.rack.aware.assignment.tags", kmsg.IncrementalAlterConfigOpAppend, "zone")), want: "INVALID_CONFIG"},
	}
}

func inOrder(results ...string) string { return strings.Join(results, ", ") }

func owning(subtopology string) func(*streamsBeat) {
	return func(r *streamsBeat) {
		r.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: subtopology, Partitions: []int32{0}}}
	}
}

func threadJoins(changes ...func(*streamsBeat)) func(*conn) string {
	return func(c *conn) string { return c.newThread().beat(changes...) }
}

func threadBeats(changes ...func(*streamsBeat)) func(*conn) string {
	return func(c *conn) string { return c.newThread().running().beat(changes...) }
}

func threadInto(group func(*conn) string) func(*conn) string {
	return func(c *conn) string { return c.threadOf(group(c), c.knownTopic(newName(), 1)).beat() }
}

func streamsSetting(setting change) func(*conn) string {
	return func(c *conn) string {
		return c.alter(alterConfigs(1, kmsg.ConfigResourceTypeGroupConfig, c.newGroup(), setting))
	}
}

func threadIntervals(c *conn) string {
	r := c.newThread().exchange()
	return fmt.Sprint(r.HeartbeatIntervalMillis, r.TaskOffsetIntervalMillis, r.AcceptableRecoveryLag, r.TopologyDescriptionRequired)
}

// threadPair returns the two members of a stable group in epoch 3. The first was alone in epoch 2.
func (c *conn) threadPair() (a, b *thread) {
	a = c.newThread().running()
	return a, a.colleague().running(a)
}

func threadHandsOver(c *conn) string {
	a := c.newThread().running()
	b := a.colleague()
	joined := b.beat()
	a.beat()
	revoking := fmt.Sprintf("%d left in epoch %d", len(taskNames(a.active)), a.epoch)
	waiting := b.beat()
	released := a.beat()
	b.beat()
	return inOrder(joined, revoking, waiting, released, fmt.Sprint(len(taskNames(b.active)), " taken"))
}

func threadStandbys(c *conn) string {
	a := c.newThread(set("streams.num.standby.replicas", "1")).withStore().running()
	b := a.colleague().running(a)
	b.beat(b.withEndpoint)
	a.beat(a.withEndpoint)
	crossed := slices.Equal(taskNames(a.active), taskNames(b.standby)) && slices.Equal(taskNames(b.active), taskNames(a.standby))

	matching := 0
	for _, e := range a.endpoints {
		m := map[string]*thread{a.process: a, b.process: b}[e.UserEndpoint.Host]
		if e.ActivePartitions[0].Topic == a.source.name && slices.Equal(e.ActivePartitions[0].Partitions, m.active[0].Partitions) &&
			slices.Equal(e.StandbyPartitions[0].Partitions, m.standby[0].Partitions) {
			matching++
		}
	}

	b.beat(withEpoch(-1))
	a.beat()
	return fmt.Sprintf("crossed %v, %d endpoints with their tasks, promoted %v %v", crossed, matching, taskNames(a.active), taskNames(a.standby))
}

func threadSiblings(c *conn) string {
	a := c.newThread(set("streams.num.standby.replicas", "1")).withStore().running()
	b := a.colleague()
	b.process = a.process
	b.running(a)
	return fmt.Sprint(len(taskNames(a.active)), len(taskNames(b.active)), taskNames(a.standby), taskNames(b.standby))
}

func threadWithoutTags(c *conn) string {
	m := c.newThread(set("streams.rack.aware.assignment.tags", "zone"))
	return inOrder(m.beat(), m.beat(func(r *streamsBeat) { r.Version = 0 }))
}

func threadStatic(c *conn) string {
	a := c.newThread()
	a.instance = new("i")
	b := a.running().colleague()
	b.instance, b.process = a.instance, a.process
	return inOrder(b.beat(), a.beat(withEpoch(-2)), b.beat(), a.beat(withEpoch(2)))
}

func threadShutdown(c *conn) string {
	a, b := c.threadPair()
	a.beat(withEpoch(-1), func(r *streamsBeat) { r.ShutdownApplication = true })
	return inOrder(b.beat(), b.beat(withEpoch(-1)), a.colleague().beat())
}

func threadAfterShutdown(c *conn) string {
	m := c.newThread().running()
	m.beat(func(r *streamsBeat) { r.ShutdownApplication = true })
	return m.colleague().beat()
}

func threadCommits(c *conn) string {
	m := c.newThread().running()
	return inOrder(m.commit(9, 2, 0), m.commit(8, 2, 0), m.commit(9, 3, 0), m.colleague().commit(9, 2, 0))
}

// threadCommitsLate commits in epoch 2 for a task that stayed, one that left, and one that has come back since.
func threadCommitsLate(c *conn) string {
	a, b := c.threadPair()
	kept, moved := a.active[0].Partitions[0], b.active[0].Partitions[0]
	before := inOrder(a.commit(9, 2, kept), a.commit(9, 2, moved))
	b.beat(withEpoch(-1))
	a.running()
	return inOrder(before, a.commit(9, 2, moved), a.commit(9, a.epoch, moved))
}

func threadCommitsForeign(c *conn) string {
	a, b := c.threadPair()
	return a.commit(9, a.epoch, b.active[0].Partitions[0])
}

func threadDeletions(c *conn) string {
	m := c.newThread().running()
	m.commit(9, 2, 0)
	remove := func() string {
		return code(ask[*kmsg.DeleteGroupsResponse](c, deleteGroups(2, m.group)).Groups[0].ErrorCode)
	}
	return inOrder(remove(), c.deletedOffsetsOf(m.group, m.source), m.beat(withEpoch(-1)),
		c.deletedOffsetsOf(m.group, m.source), remove(), code(m.described().ErrorCode))
}

func threadDescribed(c *conn) string {
	m := c.newThread()
	m.beat(m.withEndpoint)
	m.beat(func(r *streamsBeat) { r.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: "0", Offset: 42}} })
	g := m.described()
	one := g.Members[0]

	listed := c.listGroups(&kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"Streams"}})
	l := listed[slices.IndexFunc(listed, func(l kmsg.ListGroupsResponseGroup) bool { return l.Group == m.group })]

	return inOrder(
		fmt.Sprintf("%s %d %d %s %d %d", g.State, g.Epoch, g.AssignmentEpoch, text(g.AssignorName), g.AuthorizedOperations, g.TopologyDescriptionStatus),
		fmt.Sprintf("member %d %s %d %v %v at %d", one.MemberEpoch, one.ClientHost, one.UserEndpoint.Port,
			taskNames(one.Assignment.ActiveTasks), taskNames(one.TargetAssignment.ActiveTasks), one.TaskOffsets[0].Offset),
		l.ProtocolType+" "+l.GroupState+" "+l.GroupType,
		code(c.describeGroup(6, m.group).ErrorCode)+" "+code(c.describeConsumerGroup(m.group).ErrorCode))
}

func othersIntoStreams(c *conn) string {
	m := c.newThread().running()
	classic := func() string {
		req := joinAs(m.group, "")
		req.Version = 3
		return code(ask[*kmsg.JoinGroupResponse](c, req).ErrorCode)
	}
	other := c.consumerOf(m.group, m.source)
	return inOrder(classic(), describeHeartbeat(other.beatAs(other.joinRequest())), m.commit(9, 2, 0), m.beat(withEpoch(-1)),
		classic(), fmt.Sprint(c.committedOffset(m.group, m.source)))
}
