package topics

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// AlterOptions describe a change to topics.
type AlterOptions struct {
	Partitions int32 // the new total; 0: unchanged
	Configs    []kadm.AlterConfig
	IfExists   bool // a missing topic is not an error
	DryRun     bool // the change is only validated
}

// Alter changes the settings or the partition count of topics. It refuses a retention that a topic would ignore.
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

// alterOne needs two requests for settings and partitions. It validates the second before it sends the first, so that a
// refusal changes nothing. The settings go first: they can be reverted, whereas partitions cannot be removed.
func alterOne(ctx context.Context, client *kadm.Client, topic string, o AlterOptions) (warning string, err error) {
	idle, err := reviewChangedRetention(ctx, client, topic, o.Configs)
	if err != nil {
		return "", err
	}
	if len(o.Configs) > 0 && !o.DryRun {
		if err := addPartitions(ctx, client, topic, AlterOptions{Partitions: o.Partitions, DryRun: true}); err != nil {
			return "", err
		}
	}

	warning, err = changeSettings(ctx, client, topic, o)
	if err != nil {
		return "", err
	}
	return joinWarnings(warning, idle), addPartitions(ctx, client, topic, o)
}

func changeSettings(ctx context.Context, client *kadm.Client, topic string, o AlterOptions) (warning string, _ error) {
	if len(o.Configs) == 0 {
		return "", nil
	}
	alter := client.AlterTopicConfigs
	if o.DryRun {
		alter = client.ValidateAlterTopicConfigs
	}

	responses, err := alter(ctx, o.Configs, topic)
	if err != nil {
		return "", fmt.Errorf("alter topic %s: %w", topic, err)
	}
	for _, r := range responses {
		if r.Err != nil {
			return "", kafkaadmin.TopicError("alter", topic, r.Err, r.ErrMessage)
		}
		warning = r.ErrMessage
	}
	return warning, nil
}

func addPartitions(ctx context.Context, client *kadm.Client, topic string, o AlterOptions) error {
	if o.Partitions == 0 {
		return nil
	}
	update := client.UpdatePartitions
	if o.DryRun {
		update = client.ValidateUpdatePartitions
	}

	responses, err := update(ctx, int(o.Partitions), topic)
	if err != nil {
		return fmt.Errorf("alter topic %s: %w", topic, err)
	}
	if r := responses[topic]; r.Err != nil {
		return kafkaadmin.TopicError("alter", topic, r.Err, r.ErrMessage)
	}
	return nil
}
