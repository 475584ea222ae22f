package groups

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/util/pointer"
)

// Streams is the type of the groups of Kafka Streams applications (KIP-1071).
const Streams = "streams"

// Application is what a streams group adds to a Description.
type Application struct {
	Problem        string   `json:"problem,omitempty" doc:"Why the group is NotReady."`
	SourceTopics   []string `json:"source_topics"`
	InternalTopics []string `json:"internal_topics"`
}

// Thread is what a member of a streams group adds to a Member. Its tasks are partitions by subtopology.
type Thread struct {
	Process  string             `json:"process_id"`
	Endpoint string             `json:"endpoint,omitempty"` // host:port for interactive queries
	Active   map[string][]int32 `json:"active_tasks"`
	Standby  map[string][]int32 `json:"standby_tasks"`
}

// describeStreams describes a streams group. It returns kerr.GroupIDNotFound for any other name, and if the broker has
// no streams groups.
func describeStreams(ctx context.Context, client *kgo.Client, name string, coordinator kadm.BrokerDetail) (Description, error) {
	g, err := requestStreamsGroup(ctx, client.Broker(int(coordinator.NodeID)), name) // kgo does not route this request
	if err != nil {
		return Description{}, err
	}

	app := &Application{Problem: pointer.OrZero(g.ErrorMessage), SourceTopics: []string{}, InternalTopics: []string{}}
	inputs := map[string][]string{} // by subtopology
	if g.Topology != nil {
		for _, sub := range g.Topology.Subtopologies {
			repartitions := topicNames(sub.RepartitionSourceTopics)
			inputs[sub.SubtopologyID] = slices.Concat(sub.SourceTopics, repartitions)
			app.SourceTopics = append(app.SourceTopics, sub.SourceTopics...)
			app.InternalTopics = append(app.InternalTopics, slices.Concat(repartitions, topicNames(sub.StateChangelogTopics))...)
		}
	}

	// A table's source topic can be its changelog, and still belongs to the user.
	app.InternalTopics = slices.DeleteFunc(app.InternalTopics, func(name string) bool { return slices.Contains(app.SourceTopics, name) })

	var topics kadm.TopicDetails
	if names := slices.Concat(app.SourceTopics, app.InternalTopics); len(names) > 0 && len(g.Members) > 0 {
		topics, err = kadm.NewClient(client).ListTopics(ctx, names...)
		if err != nil {
			return Description{}, fmt.Errorf("list its topics: %w", err)
		}
	}

	d := Description{
		Group: name, Type: Streams, State: g.State, Coordinator: address(coordinator), CoordinatorID: coordinator.NodeID,
		Assignor: pointer.OrZero(g.AssignorName), Epoch: &g.Epoch, AssignmentEpoch: &g.AssignmentEpoch, Members: []Member{},
		Streams: app,
	}
	for _, m := range g.Members {
		d.Members = append(d.Members, Member{
			ConsumerID: m.MemberID, InstanceID: pointer.OrZero(m.InstanceID), Host: m.ClientHost, ClientID: m.ClientID,
			Epoch: &m.MemberEpoch, Streams: threadOf(&m),
			Assignment: partitionsRead(m.Assignment.ActiveTasks, inputs, topics),
			Target:     partitionsRead(m.TargetAssignment.ActiveTasks, inputs, topics),
		})
	}
	return d, nil
}

func requestStreamsGroup(ctx context.Context, broker kmsg.Requestor, name string) (*kmsg.StreamsGroupDescribeResponseGroup, error) {
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{name}}).RequestWith(ctx, broker)
	switch {
	case err != nil && LacksStreams(ctx, broker):
		return nil, kerr.GroupIDNotFound
	case err != nil:
		return nil, err
	case len(resp.Groups) != 1:
		return nil, errors.New("missing from the response")
	case resp.Groups[0].ErrorCode == kerr.UnsupportedVersion.Code: // Kafka with the protocol turned off
		return nil, kerr.GroupIDNotFound
	}
	return &resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// LacksStreams reports whether a broker is known to be too old for streams groups.
func LacksStreams(ctx context.Context, broker kmsg.Requestor) bool {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "korvet", "unknown"
	resp, err := req.RequestWith(ctx, broker)
	if err != nil || resp.ErrorCode != 0 {
		return false
	}
	return !kversion.FromApiVersionsResponse(resp).HasKey(kmsg.StreamsGroupDescribe.Int16())
}

func topicNames(topics []kmsg.TopicInfo) (names []string) {
	for _, t := range topics {
		names = append(names, t.Topic)
	}
	return names
}

func threadOf(m *kmsg.StreamsGroupDescribeResponseGroupMember) *Thread {
	bySubtopology := func(tasks []kmsg.TaskIDs) map[string][]int32 {
		partitions := map[string][]int32{}
		for _, t := range tasks {
			partitions[t.SubtopologyID] = slices.Sorted(slices.Values(t.Partitions))
		}
		return partitions
	}

	t := &Thread{
		Process: m.ProcessID, Active: bySubtopology(m.Assignment.ActiveTasks), Standby: bySubtopology(m.Assignment.StandbyTasks),
	}
	if e := m.UserEndpoint; e != nil {
		t.Endpoint = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	}
	return t
}

// partitionsRead returns the partitions that tasks read, by topic. An input can have fewer partitions than there are tasks.
func partitionsRead(tasks []kmsg.TaskIDs, inputs map[string][]string, topics kadm.TopicDetails) map[string][]int32 {
	read := kadm.TopicsSet{}
	for _, t := range tasks {
		for _, topic := range inputs[t.SubtopologyID] {
			for _, partition := range t.Partitions {
				if _, exists := topics[topic].Partitions[partition]; exists {
					read.Add(topic, partition)
				}
			}
		}
	}
	return partitionsOf(read)
}
