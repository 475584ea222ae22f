package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// Description is a group with its state and members.
type Description struct {
	Group           string   `json:"group"`
	Type            string   `json:"type"`
	State           string   `json:"state"`
	Coordinator     string   `json:"coordinator"` // host:port
	CoordinatorID   int32    `json:"coordinator_id"`
	Assignor        string   `json:"assignment_strategy"`
	Epoch           *int32   `json:"group_epoch"` // nil in a classic group
	AssignmentEpoch *int32   `json:"target_assignment_epoch"`
	Members         []Member `json:"members"`
	Offsets         []Offset `json:"offsets,omitempty"`   // set by AddOffsets
	TotalLag        *int64   `json:"total_lag,omitempty"` // set by AddOffsets, unless it is unknown

	Streams *Application `json:"streams,omitempty"` // only in a streams group
}

// Member is one consumer in a group.
type Member struct {
	ConsumerID string             `json:"consumer_id"`
	InstanceID string             `json:"group_instance_id,omitempty"`
	Host       string             `json:"host"`
	ClientID   string             `json:"client_id"`
	Epoch      *int32             `json:"epoch"` // nil in a classic group
	Assignment map[string][]int32 `json:"assignment"`
	Target     map[string][]int32 `json:"target_assignment"` // nil in a classic group
	Streams    *Thread            `json:"streams,omitempty"` // only in a streams group
}

// PartitionCount returns the number of partitions assigned to the member.
func (m Member) PartitionCount() int {
	n := 0
	for _, partitions := range m.Assignment {
		n += len(partitions)
	}
	return n
}

// Describe describes groups of any type, sorted by name.
func Describe(ctx context.Context, client *kgo.Client, names []string) ([]Description, error) {
	if len(names) == 0 {
		return nil, nil // kadm would describe all groups
	}
	admin := kadm.NewClient(client)
	var found []Description
	// Errors are ignored here: a group that is missing from this response is described as a classic group below.
	consumers, _ := admin.DescribeConsumerGroups(ctx, names...)
	classic := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		d, ok := consumers[name]
		if ok = ok && d.Err == nil; ok {
			found = append(found, fromConsumerGroup(d))
		}
		return ok
	})
	if len(classic) == 0 {
		return sortedGroups(found), nil
	}
	described, err := admin.DescribeGroups(ctx, classic...)
	if err != nil {
		return sortedGroups(found), fmt.Errorf("describe groups: %w", err)
	}
	var problems []error
	for _, name := range classic {
		d, ok := described[name]
		switch {
		// DescribeGroups before v6 says Dead.
		case !ok, d.State == "Dead" && d.Err == nil, errors.Is(d.Err, kerr.GroupIDNotFound):
			one, err := describeShare(ctx, admin, name)
			if ok && errors.Is(err, kerr.GroupIDNotFound) {
				one, err = describeStreams(ctx, client, name, d.Coordinator)
			}
			if err != nil {
				problems = append(problems, kafkaadmin.GroupError("describe", name, err, ""))
			} else {
				found = append(found, one)
			}
		case d.Err != nil:
			problems = append(problems, kafkaadmin.GroupError("describe", name, d.Err, d.ErrMessage))
		default:
			found = append(found, fromClassicGroup(d))
		}
	}
	return sortedGroups(found), errors.Join(problems...)
}

func sortedGroups(groups []Description) []Description {
	slices.SortFunc(groups, func(a, b Description) int { return cmp.Compare(a.Group, b.Group) })
	return groups
}

func fromConsumerGroup(d kadm.DescribedConsumerGroup) Description {
	one := Description{
		Group: d.Group, Type: "consumer", State: d.State, Coordinator: address(d.Coordinator),
		CoordinatorID: d.Coordinator.NodeID,
		Assignor:      d.AssignorName, Epoch: &d.Epoch, AssignmentEpoch: &d.AssignmentEpoch, Members: []Member{},
	}
	for _, m := range d.Members {
		one.Members = append(one.Members, Member{
			ConsumerID: m.MemberID, InstanceID: pointer.OrZero(m.InstanceID), Host: m.ClientHost, ClientID: m.ClientID,
			Epoch:      &m.MemberEpoch,
			Assignment: partitionsOf(m.Assignment), Target: partitionsOf(m.TargetAssignment),
		})
	}
	return one
}

func fromClassicGroup(d kadm.DescribedGroup) Description {
	one := Description{
		Group: d.Group, Type: "classic", State: d.State, Coordinator: address(d.Coordinator),
		CoordinatorID: d.Coordinator.NodeID,
		Assignor:      d.Protocol, Members: []Member{},
	}
	for _, m := range d.Members {
		member := Member{ConsumerID: m.MemberID, InstanceID: pointer.OrZero(m.InstanceID), Host: m.ClientHost,
			ClientID: m.ClientID, Assignment: map[string][]int32{}}
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range a.Topics {
				member.Assignment[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
			}
		}
		one.Members = append(one.Members, member)
	}
	return one
}

func partitionsOf(set kadm.TopicsSet) map[string][]int32 {
	partitions := map[string][]int32{}
	for _, t := range set.Sorted() {
		partitions[t.Topic] = t.Partitions
	}
	return partitions
}

func address(b kadm.BrokerDetail) string { return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) }
