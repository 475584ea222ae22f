package conformance

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func streamsTopologyRows() []row {
	const invalid, misfit = "STREAMS_INVALID_TOPOLOGY", "epoch 2 [] INCORRECTLY_PARTITIONED_TOPICS"
	return []row{
		{name: "internal topics follow the source", do: internalTopics(func(m *thread) { m.repartitioned(0) }), want: "2 2 compact, 4 tasks"},
		{name: "a fixed repartition topic", do: internalTopics(func(m *thread) { m.repartitioned(3) }), want: "3 3 compact, 5 tasks"},
		{name: "a joined repartition topic", do: internalTopics(func(m *thread) { m.repartitioned(0, m.knownTopic(newName(), 1).name) }), want: "1 1 compact, 3 tasks"},
		{name: "missing internal topics", do: joinsWith(func(m *thread) { m.withStore() }), want: "epoch 2 [] MISSING_INTERNAL_TOPICS"},
		{name: "a setting that cannot be created", do: badInternalSetting, want: "NotReady"},
		{name: "a source topic appears", do: sourceAppears, want: "epoch 2 [] MISSING_SOURCE_TOPICS, NotReady, [0_0 0_1 0_2]"},
		{name: "a source topic is deleted", do: sourceDeleted, want: "[]"},

		{name: "joined sources differ", do: joinsWith(func(m *thread) { m.repartitioned(0, m.knownTopic(newName(), 1).name, m.knownTopic(newName(), 2).name) }), want: misfit},
		{name: "a fixed topic differs from its join", do: joinsWith(func(m *thread) { m.repartitioned(3, m.knownTopic(newName(), 1).name) }), want: misfit},
		{name: "a changelog has other partitions", do: joinsWith(func(m *thread) { m.withStore().knownTopic(m.group+"-changelog", 1) }), want: misfit},
		{name: "a repartition topic has fewer partitions than the source", do: joinsWith(func(m *thread) { m.repartitioned(0).knownTopic(m.group+"-repartition", 1) }),
			want: misfit, korvet: differs("epoch 2 [0_0 0_1 1_0]", "A repartition topic keeps its partitions")},

		{name: "a changelog with partitions", do: joinsWith(func(m *thread) { m.withStore().topology[0].StateChangelogTopics[0].NumPartitions = 2 }), want: invalid},
		{name: "an invalid name", do: joinsWith(func(m *thread) { m.topology[0].SourceTopics[0] = "a b" }), want: invalid},
		{name: "a topic of the broker", do: joinsWith(func(m *thread) { m.topology[0].SourceTopics[0] = "__consumer_offsets" }), want: invalid},
		{name: "no input", do: joinsWith(func(m *thread) { m.topology[0].SourceTopics = nil }), want: invalid},
		{name: "a repartition topic without a writer", do: joinsWith(func(m *thread) { m.repartitioned(0).topology[0].RepartitionSinkTopics = nil }), want: invalid},
		{name: "a join of an unknown input", do: joinsWith(func(m *thread) { m.topology[0].CopartitionGroups = []copartition{{SourceTopics: []int16{4}}} }),
			want: "UNKNOWN_SERVER_ERROR", korvet: differs(invalid, "Topologies are validated")},
		{name: "a pattern", do: joinsWith(func(m *thread) { m.topology[0].SourceTopicRegex = []string{"a.*"} }), want: "INVALID_REQUEST"},

		{name: "another topology", do: func(c *conn) string { return c.newThread().running().colleague().withStore().beat() }, want: "INVALID_REQUEST"},
		{name: "another topology in an empty group", do: topologyReplaced,
			want: "INVALID_REQUEST, 7", korvet: differs("epoch 4 [] MISSING_INTERNAL_TOPICS, 7", "A new topology")},
		{name: "an older topology", do: topologyStale, want: "epoch 3 [] STALE_TOPOLOGY"},
	}
}

func joinsWith(build func(*thread)) func(*conn) string {
	return func(c *conn) string {
		m := c.newThread()
		build(m)
		return m.beat()
	}
}

func internalTopics(build func(*thread)) func(*conn) string {
	return func(c *conn) string {
		m := c.newThread()
		build(m)
		sub := m.withStore().running().described().Topology.Subtopologies[1]

		var s string
		for _, t := range slices.Concat(sub.RepartitionSourceTopics, sub.StateChangelogTopics) {
			c.awaitTopic(t.Topic, int(t.NumPartitions))
			s += fmt.Sprint(t.NumPartitions, " ")
		}
		policy := c.describeOne(topic{name: m.group + "-changelog"}, "cleanup.policy")
		return fmt.Sprintf("%s%s, %d tasks", s, text(policy.Value), len(taskNames(m.active)))
	}
}

func badInternalSetting(c *conn) string {
	m := c.newThread().withStore()
	m.topology[0].StateChangelogTopics[0].Configs[0].Key = "no.such.setting"
	m.awaitDetail("no.such.setting")
	return m.described().State
}

func sourceAppears(c *conn) string {
	m, name := c.newThread(), newName()
	m.topology[0].SourceTopics = append(m.topology[0].SourceTopics, name)
	before := inOrder(m.beat(), m.described().State)
	m.awaitDetail(name)

	c.create(name, 3)
	return inOrder(before, fmt.Sprint(taskNames(m.running().active)))
}

func sourceDeleted(c *conn) string {
	m := c.newThread().running()
	c.remove(m.source.name)
	m.awaitDetail(m.source.name)
	return fmt.Sprint(taskNames(m.active))
}

func topologyReplaced(c *conn) string {
	m := c.newThread().running()
	m.commit(9, 2, 0)
	m.beat(withEpoch(-1))
	return inOrder(m.colleague().withStore().beat(), fmt.Sprint(c.committedOffset(m.group, m.source)))
}

func topologyStale(c *conn) string {
	m := c.newThread()
	m.beat(func(r *streamsBeat) { r.Topology.Epoch = 1 })
	return m.colleague().beat()
}

func TestInternalTopicsAreCreatedWithTheMembersRights(t *testing.T) {
	t.Parallel()
	to, _ := startWithACLs(t)
	admin, user := dial(t, to), newName()
	m := admin.newThread().withStore()
	changelog := m.group + "-changelog"
	m.conn = dial(t, admin.newUser(user,
		allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, m.group),
		allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, m.source.name)))

	if got := m.beat(); got != "TOPIC_AUTHORIZATION_FAILED" {
		t.Fatalf("without DESCRIBE on the changelog: %s", got)
	}

	admin.grant(user, allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, changelog))
	m.awaitDetail("CREATE")
	if state := m.described().State; state != "NotReady" {
		t.Fatalf("without CREATE, the group is %s", state)
	}

	admin.grant(user, allow(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, changelog))
	m.running()
}
