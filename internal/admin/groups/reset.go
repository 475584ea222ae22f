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
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Reset computes new offsets for each group and, with Execute, commits them. A group that has members is left
// unchanged.
func Reset(ctx context.Context, kafka *kgo.Client, names []string, o ResetOptions) ([]NewOffset, error) {
	client := kadm.NewClient(kafka)
	plans := make([][]NewOffset, len(names))
	problems := make([]error, len(names))

	var running errgroup.Group
	running.SetLimit(concurrentResets)
	for i, name := range names {
		running.Go(func() error {
			r := resetter{ResetOptions: o, kafka: kafka, client: client}
			plans[i], problems[i] = r.reset(ctx, name)
			return nil
		})
	}
	_ = running.Wait() // The errors are in problems.

	return append([]NewOffset{}, slices.Concat(plans...)...), errors.Join(problems...)
}

// concurrentResets lets several groups share each round trip, and each wait for the broker's disk.
const concurrentResets = 16

type resetter struct {
	ResetOptions
	kafka  *kgo.Client
	client *kadm.Client
}

// reset returns the new offsets of one group, or none with an error.
func (r *resetter) reset(ctx context.Context, group string) ([]NewOffset, error) {
	plan, err := r.planReset(ctx, group)
	if err == nil && r.Execute && r.Share {
		err = resetShare(ctx, r.client, group, plan)
	} else if err == nil && r.Execute {
		err = commit(ctx, r.client, group, plan)
	}
	if err != nil {
		return nil, err
	}
	return plan, nil
}

// planReset computes the new offsets of one group. It sets Share to the type of a group that exists.
func (r *resetter) planReset(ctx context.Context, group string) ([]NewOffset, error) {
	found, err := Describe(ctx, r.kafka, []string{group})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) { // the first commit creates the group
		return nil, err
	}
	for _, one := range found {
		r.Share = one.Type == Share
		if one.State != "Empty" {
			return nil, fmt.Errorf("reset offsets of group %s: it is %s with %s: stop its members first, offsets can "+
				"only be reset while a group has none", kafkaadmin.Name(group), one.State,
				kafkaadmin.Count(len(one.Members), "member"))
		}
	}
	committed, err := r.currentOffsets(ctx, group)
	if err != nil {
		return nil, kafkaadmin.GroupError("fetch offsets of", group, err, "")
	}
	wanted, partitions, err := r.selectPartitions(ctx, group, committed)
	if err != nil || len(partitions) == 0 {
		return nil, err
	}
	if r.Execute {
		if err := r.checkReadable(ctx, group, partitions.Topics()); err != nil {
			return nil, err
		}
	}
	logs, err := r.listOffsets(ctx, partitions.Topics())
	if err != nil {
		return nil, err
	}
	var plan []NewOffset
	var problems []error
	for _, t := range partitions.Sorted() {
		for _, p := range t.Partitions {
			one := NewOffset{Group: group, Topic: t.Topic, Partition: p}
			if o, ok := committed.Lookup(t.Topic, p); ok && o.Err == nil && o.At >= 0 {
				one.Committed = &o.At
			}
			if err := r.target(&one, wanted, logs); err != nil {
				problems = append(problems,
					fmt.Errorf("reset offset of %s-%d of group %s: %w", t.Topic, p, kafkaadmin.Name(group), err))
			}
			plan = append(plan, one)
		}
	}
	return plan, errors.Join(problems...)
}

func (r resetter) currentOffsets(ctx context.Context, group string) (kadm.OffsetResponses, error) {
	if r.Share {
		return ShareStarts(ctx, r.client, group)
	}
	return r.client.FetchOffsets(ctx, group)
}

// listOffsets returns the log offsets that the strategy needs.
func (r resetter) listOffsets(ctx context.Context, topics []string) (kafkaadmin.Offsets, error) {
	if r.Strategy == ToDatetime {
		return kafkaadmin.ListOffsetsAt(ctx, r.client, r.Time, topics...)
	}
	return kafkaadmin.ListOffsets(ctx, r.client, topics...)
}

// target sets the new offset of one partition, which is within its log.
func (r resetter) target(one *NewOffset, wanted kadm.Offsets, l kafkaadmin.Offsets) error {
	start, startKnown := l.Starts.Lookup(one.Topic, one.Partition)
	end, endKnown := l.Ends.Lookup(one.Topic, one.Partition)
	at, _ := l.At.Lookup(one.Topic, one.Partition)
	if err := cmp.Or(start.Err, end.Err, at.Err); err != nil {
		return err
	}
	if !startKnown || !endKnown {
		return kerr.UnknownTopicOrPartition
	}
	switch r.Strategy {
	case ToEarliest:
		one.Offset = start.Offset
	case ToLatest:
		one.Offset = end.Offset
	case ToDatetime:
		one.Offset = at.Offset
		if at.Offset >= end.Offset {
			one.Note = "the log's end, because no record is that recent"
		}
	case ToOffset:
		one.Offset = r.Offset
	case FromPlan:
		o, _ := wanted.Lookup(one.Topic, one.Partition)
		one.Offset = o.At
	default:
		if err := r.targetFromCommitted(one, end.Offset); err != nil {
			return err
		}
	}
	one.clamp(start.Offset, end.Offset)
	return nil
}

// targetFromCommitted handles ShiftBy and ToCurrent.
func (r resetter) targetFromCommitted(one *NewOffset, end int64) error {
	switch {
	case r.Strategy == ShiftBy && one.Committed == nil:
		return errors.New("there is no committed offset to shift")
	case r.Strategy == ShiftBy:
		one.Offset = *one.Committed + r.Shift
		if r.Shift > 0 && one.Offset < *one.Committed { // overflow
			one.Offset = end + 1
		}
	case one.Committed == nil:
		one.Offset, one.Note = end, "the log's end, because nothing is committed"
	default:
		one.Offset = *one.Committed
	}
	return nil
}

// clamp moves an offset outside of the log to its nearer end.
func (o *NewOffset) clamp(start, end int64) {
	if asked := o.Offset; asked < start {
		o.Offset = start
		o.Note = fmt.Sprintf("the log's start, because %d is below it", asked)
	} else if asked > end {
		o.Offset = end
		o.Note = fmt.Sprintf("the log's end, because %d is beyond it", asked)
	}
}

// commit stores the new offsets in one request, as a client outside the group.
func commit(ctx context.Context, client *kadm.Client, group string, plan []NewOffset) error {
	if len(plan) == 0 {
		return nil
	}
	offsets := kadm.Offsets{}
	for _, one := range plan {
		offsets.AddOffset(one.Topic, one.Partition, one.Offset, -1)
	}
	responses, err := client.CommitOffsets(ctx, group, offsets)
	if err != nil {
		return kafkaadmin.GroupError("reset offsets of", group, err, "")
	}
	var problems []error
	for _, r := range responses.Sorted() {
		if r.Err != nil {
			problems = append(problems,
				kafkaadmin.GroupError(fmt.Sprintf("reset offset of %s-%d of", r.Topic, r.Partition), group, r.Err, ""))
		}
	}
	return errors.Join(problems...)
}
