// Package topics creates, lists, describes, alters, trims and deletes topics through the Kafka port.
//
// An operation on several topics continues after a failure: it returns its results together with the joined errors.
// The results are nil only if the operation failed as a whole.
package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// Result is the outcome for one topic. Either Done or Error is set.
type Result struct {
	Topic      string `json:"topic"`
	ID         string `json:"id,omitempty"`
	Partitions int32  `json:"partitions,omitempty"`
	Done       string `json:"done,omitempty"`
	Error      string `json:"error,omitempty"`
	Warning    string `json:"warning,omitempty" doc:"Why a setting that was accepted cannot take full effect."`

	TableHistory *HistoryLoss `json:"table_history,omitempty" doc:"The rows below the log start that are deleted."`
}

// CreateOptions describe new topics.
type CreateOptions struct {
	Partitions        int32 // 0: the broker's default
	ReplicationFactor int16 // -1: the broker's default
	Configs           map[string]*string
	IfNotExists       bool // an existing topic is not an error
}

// AlterOptions describe a change to topics.
type AlterOptions struct {
	Partitions int32 // the new total; 0: unchanged
	Configs    []kadm.AlterConfig
	IfExists   bool // a missing topic is not an error
	DryRun     bool // the change is only validated
}

// Create creates topics.
func Create(ctx context.Context, client *kadm.Client, names []string, o CreateOptions) ([]Result, error) {
	responses, err := client.CreateTopics(ctx, cmp.Or(o.Partitions, -1), o.ReplicationFactor, o.Configs, names...)
	if err != nil {
		return nil, fmt.Errorf("create topics: %w", err)
	}
	all := []Result{}
	var problems []error
	for _, r := range responses.Sorted() {
		switch {
		case r.Err == nil:
			all = append(all, Result{
				Topic: r.Topic, ID: topicID(r.ID), Partitions: r.NumPartitions, Done: "created", Warning: r.ErrMessage,
			})
		case errors.Is(r.Err, kerr.TopicAlreadyExists) && o.IfNotExists:
			all = append(all, Result{Topic: r.Topic, Done: "exists"})
		default:
			err := kafkaadmin.TopicError("create", r.Topic, r.Err, r.ErrMessage)
			problems = append(problems, err)
			all = append(all, Result{Topic: r.Topic, Error: err.Error()})
		}
	}
	return all, errors.Join(problems...)
}

// Alter changes the settings or the partition count of topics.
func Alter(ctx context.Context, client *kadm.Client, names []string, o AlterOptions) ([]Result, error) {
	all := []Result{}
	var problems []error
	for _, topic := range names {
		warning, err := alterOne(ctx, client, topic, o)
		switch {
		case err == nil && o.DryRun:
			all = append(all, Result{Topic: topic, Partitions: o.Partitions, Done: "would be altered", Warning: warning})
		case err == nil:
			all = append(all, Result{Topic: topic, Partitions: o.Partitions, Done: "altered", Warning: warning})
		case errors.Is(err, kerr.UnknownTopicOrPartition) && o.IfExists:
			all = append(all, Result{Topic: topic, Done: "does not exist"})
		default:
			problems = append(problems, err)
			all = append(all, Result{Topic: topic, Error: err.Error()})
		}
	}
	return all, errors.Join(problems...)
}

// alterOne changes the settings first: they can be reverted, whereas partitions cannot be removed.
func alterOne(ctx context.Context, client *kadm.Client, topic string, o AlterOptions) (warning string, err error) {
	alterConfigs, updatePartitions := client.AlterTopicConfigs, client.UpdatePartitions
	if o.DryRun {
		alterConfigs, updatePartitions = client.ValidateAlterTopicConfigs, client.ValidateUpdatePartitions
	}
	if len(o.Configs) > 0 {
		responses, err := alterConfigs(ctx, o.Configs, topic)
		if err != nil {
			return "", fmt.Errorf("alter topic %s: %w", topic, err)
		}
		for _, r := range responses {
			if r.Err != nil {
				return "", kafkaadmin.TopicError("alter", topic, r.Err, r.ErrMessage)
			}
			warning = r.ErrMessage
		}
	}
	if o.Partitions == 0 {
		return warning, nil
	}
	responses, err := updatePartitions(ctx, int(o.Partitions), topic)
	if err != nil {
		return "", fmt.Errorf("alter topic %s: %w", topic, err)
	}
	if r := responses[topic]; r.Err != nil {
		return "", kafkaadmin.TopicError("alter", topic, r.Err, r.ErrMessage)
	}
	return warning, nil
}

// Delete deletes topics. With ifExists, a missing topic is not an error.
func Delete(ctx context.Context, client *kadm.Client, names []string, ifExists bool) ([]Result, error) {
	responses, err := client.DeleteTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("delete topics: %w", err)
	}
	return deleteResults(responses, "deleted", ifExists)
}

// PlanDelete is Delete without any effect. It does not check the permission to delete.
func PlanDelete(ctx context.Context, client *kadm.Client, names []string, ifExists bool) ([]Result, error) {
	details, err := client.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	configs, err := visibleConfigs(ctx, client, names)
	if err != nil {
		return nil, fmt.Errorf("describe settings: %w", err)
	}

	responses := kadm.DeleteTopicResponses{}
	for name, d := range details {
		r := kadm.DeleteTopicResponse{Topic: name, Err: d.Err}
		if topicconfig.Protected(valuesOf(configs, name)) {
			r.Err = kerr.TopicDeletionDisabled
			r.ErrMessage = topicconfig.ErrProtected.Error()
		}
		responses[name] = r
	}
	return deleteResults(responses, "would be deleted", ifExists)
}

// valuesOf returns a topic's settings by name. It has none if the topic was not described.
func valuesOf(configs kadm.ResourceConfigs, topic string) map[string]string {
	resource, _ := configs.On(topic, nil)
	values := map[string]string{}
	for _, c := range resource.Configs {
		values[c.Key] = c.MaybeValue()
	}
	return values
}

func deleteResults(responses kadm.DeleteTopicResponses, done string, ifExists bool) ([]Result, error) {
	all := []Result{}
	var problems []error
	for _, r := range responses.Sorted() {
		switch {
		case r.Err == nil:
			all = append(all, Result{Topic: r.Topic, Done: done})
		case errors.Is(r.Err, kerr.UnknownTopicOrPartition) && ifExists:
			all = append(all, Result{Topic: r.Topic, Done: "does not exist"})
		default:
			err := kafkaadmin.TopicError("delete", r.Topic, r.Err, r.ErrMessage)
			problems = append(problems, err)
			all = append(all, Result{Topic: r.Topic, Error: err.Error()})
		}
	}
	return all, errors.Join(problems...)
}
