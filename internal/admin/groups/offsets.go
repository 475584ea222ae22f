package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Offset is a group's position and lag in one partition.
type Offset struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	LeaderEpoch *int32 `json:"leader_epoch"`
	Committed   *int64 `json:"current_offset"` // nil: nothing is committed
	LogEnd      *int64 `json:"log_end_offset"` // nil: unknown
	Lag         *int64 `json:"lag"`            // without a commit, all of the log; nil: unknown
	Metadata    string `json:"metadata,omitempty"`
	ConsumerID  string `json:"consumer_id,omitempty"`
	Host        string `json:"host,omitempty"`
	ClientID    string `json:"client_id,omitempty"`

	// Only share groups have these.
	InFlight     *int64 `json:"in_flight,omitempty"`
	Redeliveries *int64 `json:"redeliveries,omitempty"`
}

// AddOffsets fills in each group's Offsets and TotalLag. They cover all partitions of the topics in which it has
// committed, or that are assigned to its members.
func AddOffsets(ctx context.Context, client *kadm.Client, groups []Description) error {
	names := make([]string, len(groups))
	for i, one := range groups {
		names[i] = one.Group
	}
	var problems []error
	topics := map[string]bool{}
	complete := make([]bool, len(groups)) // whether a missing commit is known not to exist
	fetched := client.FetchManyOffsets(ctx, names...)
	for i := range groups {
		committed, err := fetched.On(groups[i].Group, func(r *kadm.FetchOffsetsResponse) error { return r.Err })
		if err != nil {
			problems = append(problems, kafkaadmin.GroupError("fetch offsets of", groups[i].Group, err, ""))
		}
		complete[i] = err == nil && committed.Fetched.Ok()
		groups[i].Offsets = mergeOffsets(groups[i].Members, committed.Fetched)
		for _, o := range groups[i].Offsets {
			topics[o.Topic] = true
		}
	}
	if len(topics) == 0 {
		return errors.Join(problems...)
	}
	ends, err := listVisible(ctx, client.ListEndOffsets, slices.Sorted(maps.Keys(topics)))
	if err != nil {
		problems = append(problems, fmt.Errorf("list log end offsets: %w", err))
	}
	for i := range groups {
		if complete[i] {
			groups[i].addUncommitted(ends)
		}
	}
	starts, err := listStarts(ctx, client, groups, ends)
	if err != nil {
		problems = append(problems, fmt.Errorf("list log start offsets: %w", err))
	}
	for i := range groups {
		for j := range groups[i].Offsets {
			groups[i].Offsets[j].setLag(starts, ends, complete[i])
		}
		groups[i].TotalLag = TotalLag(groups[i].Offsets)
	}
	return errors.Join(problems...)
}

// TotalLag adds up the lag. It returns nil if there are no offsets, or the lag of one is unknown.
func TotalLag(offsets []Offset) *int64 {
	var total int64
	for _, o := range offsets {
		if o.Lag == nil {
			return nil
		}
		total += *o.Lag
	}
	if len(offsets) == 0 {
		return nil
	}
	return &total
}

// addUncommitted adds the partitions of the group's topics that are neither committed nor assigned.
func (d *Description) addUncommitted(ends kadm.ListedOffsets) {
	known := kadm.TopicsSet{}
	for _, o := range d.Offsets {
		known.Add(o.Topic, o.Partition)
	}
	for topic := range known {
		for partition := range ends[topic] {
			if partition >= 0 && !known.Lookup(topic, partition) { // -1 carries the error of a whole topic
				d.Offsets = append(d.Offsets, Offset{Topic: topic, Partition: partition})
			}
		}
	}
	slices.SortFunc(d.Offsets, compareOffsets)
}

func compareOffsets(a, b Offset) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// listStarts lists the log starts of the topics in which a partition has records but no commit.
func listStarts(
	ctx context.Context, client *kadm.Client, groups []Description, ends kadm.ListedOffsets,
) (kadm.ListedOffsets, error) {
	topics := map[string]bool{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			if end, _ := ends.Lookup(o.Topic, o.Partition); o.Committed == nil && end.Offset > 0 {
				topics[o.Topic] = true
			}
		}
	}
	if len(topics) == 0 {
		return nil, nil // kadm would list all topics
	}
	return listVisible(ctx, client.ListStartOffsets, slices.Sorted(maps.Keys(topics)))
}

// listVisible leaves out the topics that the user may not describe. A group's members can be assigned such topics,
// and kadm fails a whole request for one of them.
func listVisible(
	ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topics []string,
) (kadm.ListedOffsets, error) {
	listed, err := list(ctx, topics...)
	if !kafkaadmin.IsDenied(err) {
		return listed, err
	}
	listed = kadm.ListedOffsets{}
	for _, topic := range topics {
		one, err := list(ctx, topic)
		if err != nil && !kafkaadmin.IsDenied(err) {
			return listed, err
		}
		maps.Copy(listed, one)
	}
	return listed, nil
}

// mergeOffsets joins committed offsets with assignments.
func mergeOffsets(members []Member, committed kadm.OffsetResponses) []Offset {
	type partition struct {
		topic  string
		number int32
	}
	all := map[partition]*Offset{}
	at := func(topic string, number int32) *Offset {
		key := partition{topic, number}
		if all[key] == nil {
			all[key] = &Offset{Topic: topic, Partition: number}
		}
		return all[key]
	}
	committed.Each(func(r kadm.OffsetResponse) {
		if r.Err != nil || r.At < 0 {
			return
		}
		o := at(r.Topic, r.Partition)
		o.Committed, o.Metadata = &r.At, r.Metadata
		if r.LeaderEpoch >= 0 {
			o.LeaderEpoch = &r.LeaderEpoch
		}
	})
	for _, m := range members {
		for topic, numbers := range m.Assignment {
			for _, number := range numbers {
				o := at(topic, number)
				o.ConsumerID = m.ConsumerID
				o.Host = m.Host
				o.ClientID = m.ClientID
			}
		}
	}
	offsets := make([]Offset, 0, len(all))
	for _, o := range all {
		offsets = append(offsets, *o)
	}
	slices.SortFunc(offsets, compareOffsets)
	return offsets
}

// setLag fills in the log end offset and the lag. Without a commit, the lag counts from the log start, provided that
// the group's commits are complete.
func (o *Offset) setLag(starts, ends kadm.ListedOffsets, complete bool) {
	end, ok := ends.Lookup(o.Topic, o.Partition)
	if !ok || end.Err != nil {
		return
	}
	o.LogEnd = &end.Offset
	start, listed := starts.Lookup(o.Topic, o.Partition)
	startKnown := listed && start.Err == nil
	switch {
	case o.Committed != nil:
		o.Lag = new(max(0, end.Offset-*o.Committed))
	case complete && (end.Offset == 0 || startKnown):
		o.Lag = new(max(0, end.Offset-max(0, start.Offset)))
	}
}
