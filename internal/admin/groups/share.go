package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/share/activity"
)

// Share is the type of share groups (KIP-932). Their offsets are start offsets, below which every record is finished.
const Share = "share"

// describeShare describes a share group. It returns kerr.GroupIDNotFound for any other name, and if the broker has no
// share groups.
func describeShare(ctx context.Context, client *kadm.Client, name string) (Description, error) {
	described, err := client.DescribeShareGroups(ctx, name)
	d, ok := described[name]
	switch {
	case kafkaadmin.IsDenied(err):
		return Description{}, err
	case !ok:
		return Description{}, kerr.GroupIDNotFound
	}
	one := Description{
		Group: name, Type: Share, State: d.GroupState, Coordinator: address(d.Coordinator),
		CoordinatorID: d.Coordinator.NodeID, Assignor: d.Assignor, Epoch: &d.GroupEpoch,
		AssignmentEpoch: &d.AssignmentEpoch, Members: []Member{},
	}
	for _, m := range d.Members {
		one.Members = append(one.Members, Member{
			ConsumerID: m.MemberID, Host: m.ClientHost, ClientID: m.ClientID, Epoch: &m.MemberEpoch,
			Assignment: partitionsOf(m.Assignment),
		})
	}
	return one, d.Err
}

// AddShareOffsets replaces the Offsets and TotalLag of the share groups among groups. Call it after AddOffsets.
func AddShareOffsets(ctx context.Context, client *kgo.Client, groups []Description) error {
	var problems []error
	for i := range groups {
		if g := &groups[i]; g.Type == Share {
			if err := g.addShareOffsets(ctx, client); err != nil {
				problems = append(problems, kafkaadmin.GroupError("fetch offsets of", g.Group, err, ""))
			}
		}
	}
	return errors.Join(problems...)
}

// addShareOffsets asks the coordinator directly, because kgo would drop the request's tags when it routes it.
func (d *Description) addShareOffsets(ctx context.Context, client *kgo.Client) error {
	req := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: d.Group}}}
	activity.Request(&req.UnknownTags)
	d.Offsets, d.TotalLag = nil, nil
	resp, err := req.RequestWith(ctx, client.Broker(int(d.CoordinatorID)))
	if err != nil {
		return err
	}
	var topics []string
	for _, g := range resp.Groups {
		err = cmp.Or(err, kerr.ErrorForCode(g.ErrorCode))
		for _, t := range g.Topics {
			topics = append(topics, t.Topic)
			for _, p := range t.Partitions {
				d.Offsets, err = append(d.Offsets, shareOffset(t.Topic, p)), cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	if len(topics) == 0 { // kadm would list all topics
		return err
	}
	slices.SortFunc(d.Offsets, compareOffsets)
	d.TotalLag = TotalLag(d.Offsets)
	ends, listErr := kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	for i := range d.Offsets {
		o := &d.Offsets[i]
		if end, ok := ends.Lookup(o.Topic, o.Partition); ok && end.Err == nil {
			o.LogEnd = &end.Offset
		}
	}
	return cmp.Or(err, listErr)
}

func shareOffset(topic string, p kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) Offset {
	o := Offset{Topic: topic, Partition: p.Partition}
	if p.ErrorCode != 0 || p.StartOffset < 0 {
		return o
	}
	o.Committed, o.LeaderEpoch = &p.StartOffset, &p.LeaderEpoch
	if p.Lag >= 0 {
		o.Lag = &p.Lag
	}
	if counts, ok := activity.From(&p.UnknownTags); ok {
		o.InFlight, o.Redeliveries = &counts.InFlight, &counts.Redeliveries
	}
	return o
}

// ShareStarts returns a share group's start offsets in every partition of its topics. They are -1 before a first fetch.
func ShareStarts(ctx context.Context, client *kadm.Client, group string) (kadm.OffsetResponses, error) {
	described, err := client.DescribeShareGroupOffsets(ctx, group)
	starts := kadm.OffsetResponses{}
	described[group].Offsets.Each(func(o kadm.ShareOffset) {
		starts.Add(kadm.OffsetResponse{
			Offset: kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset}, Err: o.Err,
		})
	})
	return starts, cmp.Or(err, described[group].Err)
}

// resetShare sets the start offsets of a share group, which it creates if necessary.
func resetShare(ctx context.Context, client *kadm.Client, group string, plan []NewOffset) error {
	offsets := kadm.Offsets{}
	for _, one := range plan {
		offsets.AddOffset(one.Topic, one.Partition, one.Offset, -1)
	}
	responses, err := client.AlterShareGroupOffsets(ctx, group, offsets)
	if err = cmp.Or(err, responses.Error()); err != nil {
		return kafkaadmin.GroupError("reset offsets of", group, err, "")
	}
	return nil
}

// deleteShareOffsets is DeleteOffsets for a share group, which has them for whole topics only.
func deleteShareOffsets(
	ctx context.Context, client *kadm.Client, group string, selections []kafkaadmin.Selection, partitions kadm.TopicsSet,
) (kadm.DeleteOffsetsResponses, error) {
	if slices.ContainsFunc(selections, func(s kafkaadmin.Selection) bool { return len(s.Partitions) > 0 }) {
		return nil, errors.New("a share group's offsets can only be deleted for whole topics")
	}
	byTopic, err := client.DeleteShareGroupOffsets(ctx, group, partitions.Topics()...)
	responses := kadm.DeleteOffsetsResponses{}
	for topic, failure := range byTopic {
		if errors.Is(failure, kerr.UnknownTopicOrPartition) {
			failure = fmt.Errorf("the group has no offsets in topic %s", topic)
		}
		responses[topic] = map[int32]error{}
		for partition := range partitions[topic] {
			responses[topic][partition] = failure
		}
	}
	return responses, err
}
