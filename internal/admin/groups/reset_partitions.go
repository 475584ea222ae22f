package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// selectPartitions returns the partitions to reset and, for FromPlan, their planned offsets.
func (r resetter) selectPartitions(
	ctx context.Context, group string, committed kadm.OffsetResponses,
) (kadm.Offsets, kadm.TopicsSet, error) {
	if r.AllTopics {
		partitions, err := r.allPartitions(ctx, committed)
		return nil, partitions, err
	}
	if r.Strategy != FromPlan {
		partitions, err := kafkaadmin.ResolvePartitions(ctx, r.client, r.Selections)
		return nil, partitions, err
	}
	wanted := kadm.Offsets{}
	var selections []kafkaadmin.Selection
	for _, p := range r.Plan.Rows {
		if p.Group == "" || p.Group == group {
			wanted.AddOffset(p.Topic, p.Partition, p.Offset, -1)
			selections = append(selections, kafkaadmin.Selection{Topic: p.Topic, Partitions: []int32{p.Partition}})
		}
	}
	if len(selections) == 0 {
		return nil, nil, fmt.Errorf("reset offsets of group %s: %s has no rows for it", kafkaadmin.Name(group),
			r.Plan.Name)
	}
	partitions, err := kafkaadmin.ResolvePartitions(ctx, r.client, selections)
	return wanted, partitions, err
}

// allPartitions returns every partition of the topics in which a group has committed. One that was left out would
// start wherever its next consumer's auto.offset.reset says. A relative strategy gets only the partitions with a commit,
// since the others have no position to keep or shift.
func (r resetter) allPartitions(ctx context.Context, committed kadm.OffsetResponses) (kadm.TopicsSet, error) {
	if r.Strategy.isRelative() {
		positioned := kadm.TopicsSet{}
		committed.Each(func(o kadm.OffsetResponse) {
			if o.Err != nil || o.At >= 0 { // A partition with an error must fail the reset, and not be left out.
				positioned.Add(o.Topic, o.Partition)
			}
		})
		return positioned, nil
	}

	var selections []kafkaadmin.Selection
	for topic := range committed {
		selections = append(selections, kafkaadmin.Selection{Topic: topic})
	}
	if len(selections) == 0 { // kadm would list all topics
		return nil, nil
	}
	return kafkaadmin.ResolvePartitions(ctx, r.client, selections)
}

// checkReadable refuses a reset of several topics if the user may not commit in one of them. The broker would refuse
// only that topic's offsets, and store the others.
func (r resetter) checkReadable(ctx context.Context, group string, topics []string) error {
	if len(topics) < 2 {
		return nil
	}
	details, err := r.client.ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx), topics...)
	if err != nil {
		return fmt.Errorf("describe topics: %w", err)
	}

	var problems []error
	for _, d := range details.Sorted() {
		isReported := len(d.AuthorizedOperations) > 0
		if isReported && !slices.Contains(d.AuthorizedOperations, kadm.OpRead) {
			problems = append(problems, kafkaadmin.GroupError("reset offsets of", group, kerr.TopicAuthorizationFailed,
				"that needs READ on topic "+d.Topic))
		}
	}
	return errors.Join(problems...)
}
