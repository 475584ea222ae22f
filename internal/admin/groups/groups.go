// Package groups lists, describes and deletes consumer groups and resets their offsets, through the Kafka port.
//
// An operation on several groups or partitions continues after a failure: it returns its results together with the
// joined errors.
package groups

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Result is the outcome for one group. Either Done or Error is set.
type Result struct {
	Group string `json:"group"`
	Done  string `json:"done,omitempty"`
	Error string `json:"error,omitempty"`
}

// OffsetDeletion is the outcome of DeleteOffsets for one partition.
type OffsetDeletion struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Done      string `json:"done,omitempty"`
	Error     string `json:"error,omitempty"`
}

// List returns the groups that have one of the given types and states. An empty filter matches all.
func List(ctx context.Context, client *kadm.Client, types, states []string) (kadm.ListedGroups, error) {
	listed, err := client.ListGroupsByType(ctx, types, states...)
	if err != nil {
		return nil, fmt.Errorf("list groups: %w", err)
	}
	return listed, nil
}

// CheckNew fails if one of the groups exists. Reset then creates them.
func CheckNew(ctx context.Context, client *kadm.Client, names []string) error {
	listed, err := List(ctx, client, nil, nil)
	for _, name := range names {
		if _, exists := listed[name]; exists {
			return fmt.Errorf("group %s already exists: change its offsets with 'korvet groups alter'",
				kafkaadmin.Name(name))
		}
	}
	return err
}

// Delete deletes groups that have no members. The results are nil if the request failed as a whole.
func Delete(ctx context.Context, client *kadm.Client, names []string) (all []Result, err error) {
	all = []Result{}
	var problems []error
	var responses kadm.DeleteGroupResponses
	if len(names) > 0 {
		responses, err = client.DeleteGroups(ctx, names...)
		if err != nil {
			return nil, fmt.Errorf("delete groups: %w", err)
		}
	}
	for _, r := range responses.Sorted() {
		one := Result{Group: r.Group, Done: "deleted"}
		if r.Err != nil {
			err := kafkaadmin.GroupError("delete", r.Group, r.Err, r.ErrMessage)
			problems = append(problems, err)
			one = Result{Group: r.Group, Error: err.Error()}
		}
		all = append(all, one)
	}
	return all, errors.Join(problems...)
}

// DeleteOffsets deletes a group's committed offsets. The results are nil if the request failed as a whole.
func DeleteOffsets(
	ctx context.Context, client *kadm.Client, group string, selections []kafkaadmin.Selection,
) ([]OffsetDeletion, error) {
	partitions, err := kafkaadmin.ResolvePartitions(ctx, client, selections)
	if err != nil {
		return nil, err
	}
	responses, err := client.DeleteOffsets(ctx, group, partitions)
	if errors.Is(err, kerr.GroupIDNotFound) {
		if _, shareErr := describeShare(ctx, client, group); shareErr == nil {
			responses, err = deleteShareOffsets(ctx, client, group, selections, partitions)
		}
	}
	if err != nil {
		return nil, kafkaadmin.GroupError("delete offsets of", group, err, "")
	}
	deleted := []OffsetDeletion{}
	var problems []error
	for _, t := range partitions.Sorted() {
		for _, p := range t.Partitions {
			one := OffsetDeletion{Group: group, Topic: t.Topic, Partition: p, Done: "deleted"}
			err, ok := responses.Lookup(t.Topic, p)
			if !ok {
				err = errors.New("missing from the response")
			}
			if err != nil {
				one.Done, one.Error = "", err.Error()
				problems = append(problems,
					kafkaadmin.GroupError(fmt.Sprintf("delete offset of %s-%d of", t.Topic, p), group, err, ""))
			}
			deleted = append(deleted, one)
		}
	}
	return deleted, errors.Join(problems...)
}
