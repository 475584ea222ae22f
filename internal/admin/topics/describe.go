package topics

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// Summary is one entry of the list of topics.
type Summary struct {
	ID         string `json:"id"`
	Internal   bool   `json:"internal"`
	Partitions int    `json:"partitions"`
	Topic      string `json:"topic"`
	Bytes      *int64 `json:"bytes,omitempty"` // set by AddSizes
}

// Description is a topic with its settings and partitions.
type Description struct {
	Topic      string            `json:"topic"`
	ID         string            `json:"id"`
	Configs    map[string]string `json:"configs"` // those set on the topic
	Partitions []Partition       `json:"partitions"`
	Warning    string            `json:"warning,omitempty"` // why Configs is empty or has no effect

	Retention *topicconfig.Retention `json:"retention,omitempty"` // nil if the settings are not shown
}

// Partition is the leader and the offset range of a partition.
type Partition struct {
	Partition   int32  `json:"partition"`
	Leader      int32  `json:"leader"`
	LeaderEpoch int32  `json:"leader_epoch"`
	LogStart    int64  `json:"log_start_offset"`
	LogEnd      int64  `json:"log_end_offset"`
	Error       string `json:"error,omitempty"`

	// Replicas and InSync are empty if the leader is the only replica.
	Replicas []int32 `json:"replicas,omitempty"`
	InSync   []int32 `json:"in_sync_replicas,omitempty"`
}

// topicID writes an id as Kafka's own tools do: base64 for URLs, without padding.
func topicID(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// List returns all topics, internal ones included, sorted by name.
func List(ctx context.Context, client *kadm.Client) ([]Summary, error) {
	details, err := client.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	list := []Summary{}
	for _, d := range details.Sorted() {
		list = append(list, Summary{Topic: d.Topic, ID: topicID(d.ID), Partitions: len(d.Partitions),
			Internal: d.IsInternal})
	}
	return list, nil
}

// Describe describes the named topics, or all if there are no names. With ifExists, a missing topic is not an error.
func Describe(ctx context.Context, client *kadm.Client, names []string, ifExists bool) ([]Description, error) {
	details, err := client.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("describe topics: %w", err)
	}
	var problems []error
	for _, d := range details.Sorted() {
		if d.Err == nil {
			continue
		}
		if !errors.Is(d.Err, kerr.UnknownTopicOrPartition) || !ifExists {
			problems = append(problems, kafkaadmin.TopicError("describe", d.Topic, d.Err, ""))
		}
		delete(details, d.Topic)
	}
	described, err := withOffsets(ctx, client, details)
	return described, errors.Join(append(problems, err)...)
}

// visibleConfigs leaves out the topics whose settings the user may not read. kadm fails a whole request for one of
// them.
func visibleConfigs(ctx context.Context, client *kadm.Client, names []string) (kadm.ResourceConfigs, error) {
	configs, err := client.DescribeTopicConfigs(ctx, names...)
	if !kafkaadmin.IsDenied(err) {
		return configs, err
	}
	configs = nil
	for _, name := range names {
		one, err := client.DescribeTopicConfigs(ctx, name)
		if err == nil {
			configs = append(configs, one...)
		} else if !kafkaadmin.IsDenied(err) {
			return nil, err
		}
	}
	return configs, nil
}

// withOffsets adds settings and offsets to the topics of a Metadata response.
func withOffsets(ctx context.Context, client *kadm.Client, details kadm.TopicDetails) ([]Description, error) {
	if len(details) == 0 {
		return []Description{}, nil
	}
	configs, err := visibleConfigs(ctx, client, details.Names())
	if err != nil {
		return nil, fmt.Errorf("describe settings: %w", err)
	}
	l, err := kafkaadmin.ListOffsets(ctx, client, details.Names()...)
	if err != nil {
		return nil, err
	}
	described := []Description{}
	for _, d := range details.Sorted() {
		one := Description{Topic: d.Topic, ID: topicID(d.ID), Configs: map[string]string{}, Partitions: []Partition{}}
		resource, missing := configs.On(d.Topic, nil)
		if missing != nil {
			one.Warning = "its settings are not shown without DESCRIBE_CONFIGS on the topic"
		} else {
			one.addSettings(settingsOf(resource))
		}
		for _, p := range d.Partitions.Sorted() {
			start, _ := l.Starts.Lookup(d.Topic, p.Partition)
			end, _ := l.Ends.Lookup(d.Topic, p.Partition)
			description := Partition{Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
				LogStart: start.Offset, LogEnd: end.Offset}
			if len(p.Replicas) > 1 {
				description.Replicas, description.InSync = p.Replicas, p.ISR
			}
			if err := cmp.Or(p.Err, start.Err, end.Err); err != nil {
				description.Error = err.Error()
			}
			one.Partitions = append(one.Partitions, description)
		}
		described = append(described, one)
	}
	return described, nil
}

func (d *Description) addSettings(settings []Setting) {
	values, own := valuesAndOwn(settings)
	effective := topicconfig.Described(d.Topic, values)

	d.Configs = own
	d.Retention = new(effective.Retention())
	d.Warning = joinWarnings(TableWarning(settings), idleWarning(&effective, own))
}
