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

// Create creates topics. It creates none if one would ignore a retention that it is given.
func Create(ctx context.Context, client *kadm.Client, names []string, o CreateOptions) ([]Result, error) {
	idle, err := reviewNewRetention(ctx, client, names, o)
	if err != nil {
		return nil, err
	}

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
				Topic: r.Topic, ID: topicID(r.ID), Partitions: r.NumPartitions, Done: "created",
				Warning: joinWarnings(r.ErrMessage, idle[r.Topic]),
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
