package api

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
)

func TestAbsentBrokersAreListedOnlyWhereALibrdkafkaConsumerMayAsk(t *testing.T) {
	idle := func(*broker) {}
	fetch := func(b *broker) { b.fetch(fetchOf("t", 0), 12) }
	listGroups := func(b *broker) { do[*kmsg.ListGroupsResponse](b, kmsg.NewPtrListGroupsRequest(), 4) }

	for name, c := range map[string]struct {
		software   string
		before     func(*broker)
		named, all []int32 // the brokers in the responses for one topic and for all topics
	}{
		"a consumer":             {"librdkafka", fetch, []int32{1, 0, 3, 4}, []int32{1, 0, 3, 4}},
		"a new connection":       {"confluent-kafka-go", idle, []int32{1, 3}, []int32{1}},
		"a renamed library":      {"ClickHouse", idle, []int32{1, 3}, []int32{1}},
		"an admin client":        {"librdkafka", listGroups, []int32{1}, []int32{1}},
		"a consumer of franz-go": {"kgo", fetch, []int32{1}, []int32{1}},
	} {
		b := newBroker(t, nil)
		b.deps.Members = func() []bool { return []bool{false, true, false} }
		b.rebuild()
		b.cluster.known = []metadata.KnownNode{
			{Node: metadata.Node{ID: 0, Host: "member"}, Absence: 24 * time.Hour},
			{Node: b.cluster.Self()},
			{Node: metadata.Node{ID: 3, Host: "restarting"}, Absence: time.Minute},
			{Node: metadata.Node{ID: 4, Host: "rebooting"}, Absence: 10 * time.Minute},
			{Node: metadata.Node{ID: 5, Host: "removed"}, Absence: 24 * time.Hour},
			{Node: metadata.Node{ID: 6, Host: "one", Port: 9092}}, // broker 1 has its address now
		}
		requireBrokers := func(resp *kmsg.MetadataResponse, want []int32) {
			t.Helper()
			var got []int32
			for _, n := range resp.Brokers {
				got = append(got, n.NodeID)
			}
			if !slices.Equal(got, want) || resp.ControllerID != 1 {
				t.Errorf("%s: brokers %v and controller %d, want %v and 1", name, got, resp.ControllerID, want)
			}
		}

		do[*kmsg.ApiVersionsResponse](b, &kmsg.ApiVersionsRequest{ClientSoftwareName: c.software, ClientSoftwareVersion: "2"}, 3)
		c.before(b)

		requireBrokers(b.describeT(), c.named)
		requireBrokers(do[*kmsg.MetadataResponse](b, kmsg.NewPtrMetadataRequest(), 12), c.all)
	}
}

func TestOnlyLibrdkafkaConsumersAreKeptFromAnOverdueLeader(t *testing.T) {
	for _, c := range []struct {
		software            string
		fetches, autoCreate bool
		leader              int32
	}{
		{software: "librdkafka", leader: -1},
		{software: "librdkafka", fetches: true, autoCreate: true, leader: -1},
		{software: "librdkafka", autoCreate: true, leader: 1},
		{software: "kgo", fetches: true, leader: 1},
	} {
		b := newBroker(t, nil)
		b.cluster.overdue = []int32{1}
		do[*kmsg.ApiVersionsResponse](b, &kmsg.ApiVersionsRequest{ClientSoftwareName: c.software, ClientSoftwareVersion: "2"}, 3)
		if c.fetches {
			b.fetch(fetchOf("t", 0), 12)
		}

		req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}, AllowAutoTopicCreation: c.autoCreate}
		resp := do[*kmsg.MetadataResponse](b, req, 12)

		if got := resp.Topics[0].Partitions[0].Leader; got != c.leader {
			t.Errorf("%+v: the leader is %d", c, got)
		}
	}
}
