package api

import (
	"context"
	"errors"
	"log/slog"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

// topicPlan is a validated topic that has not been created yet.
type topicPlan struct {
	name       string
	partitions int32
	configs    map[string]string // canonical
}

// topicEditor validates and stores new topics and changes of topics, by the same rules for every request.
type topicEditor struct {
	topics   Topics
	views    Views
	replicas func() int
	schema   *topicconfig.Schema

	numPartitions       int32
	maxPartitions       int32
	maxPartitionsTotal  int64
	maxConfigValueBytes int
}

// planTopic validates a new topic. A partition count of -1 selects the default of the topic's pattern or of the broker.
func (e *topicEditor) planTopic(
	ctx context.Context, name string, partitions int32, configs map[string]string,
) (*topicPlan, error) {
	plan, err := e.planTopicOrView(ctx, name, partitions, configs)
	if err != nil {
		return nil, err
	}
	if err := e.checkNoView(ctx, plan); err != nil {
		return nil, err
	}
	return plan, nil
}

// planTopicOrView is planTopic for the refresher, which may also create the topic of a materialized view.
func (e *topicEditor) planTopicOrView(
	ctx context.Context, name string, partitions int32, configs map[string]string,
) (*topicPlan, error) {
	if err := checkTopicName(name); err != nil {
		return nil, err
	}
	if name == clusterMetadataTopic {
		return nil, refuse(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", name)
	}
	if err := checkCollision(name, e.topics.All()); err != nil {
		return nil, err
	}
	switch _, err := e.topics.Topic(ctx, name); {
	case err == nil:
		return nil, refuse(kerr.TopicAlreadyExists, "Topic '%s' already exists.", name)
	case !errors.Is(err, metadata.ErrUnknownTopic):
		return nil, err
	}
	if partitions == -1 {
		partitions = e.schema.Partitions(name, e.numPartitions)
	}
	if partitions < 1 {
		return nil, refuse(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if err := e.checkPartitions(partitions, partitions); err != nil {
		return nil, err
	}
	if err := e.checkValueLengths(configs); err != nil {
		return nil, err
	}
	canonical, err := e.schema.Create(name, configs)
	if err != nil {
		return nil, refuse(kerr.InvalidConfig, "%v", err)
	}
	return &topicPlan{name: name, partitions: partitions, configs: canonical}, nil
}

// createTopic commits a plan.
func (e *topicEditor) createTopic(ctx context.Context, log *slog.Logger, p *topicPlan) (*metadata.Topic, error) {
	t, err := e.topics.Create(ctx, p.name, p.partitions, p.configs)
	if err != nil {
		return nil, err
	}
	effective := e.schema.Effective(t.Name, t.Configs)
	if have := 1 + e.replicas(); effective.MinInsyncReplicas > have {
		log.Warn("min.insync.replicas counts only as far as Redis has replicas",
			"topic", t.Name, "set", effective.MinInsyncReplicas, "counts", have)
	}
	return t, nil
}

// checkValueLengths bounds the length of each value. The limit is at most 32,767 bytes, because non-flexible protocol
// versions encode a string's length in two bytes.
func (e *topicEditor) checkValueLengths(configs map[string]string) error {
	limit := min(e.maxConfigValueBytes, math.MaxInt16)
	for name, value := range configs {
		if len(value) > limit {
			return refuse(kerr.InvalidConfig, "The value of configuration %s has %d bytes, more than %d.",
				name, len(value), limit)
		}
	}
	return nil
}

// maxAlterTries bounds the attempts at a change that conflicts with concurrent changes.
const maxAlterTries = 10

// alterTopic changes a topic. change receives the latest version and returns the new partition count and settings, or
// an error that aborts the change. It may be called several times. With validateOnly nothing is stored.
func (e *topicEditor) alterTopic(
	ctx context.Context, name string, validateOnly bool,
	change func(*metadata.Topic) (partitions int32, configs map[string]string, err error),
) error {
	// Alter notices a stale topic, but a refusal by change never reaches it. Another broker may just have stored the
	// setting that this change depends on.
	if err := e.topics.RefreshTopics(ctx); err != nil {
		return err
	}

	for try := 1; ; try++ {
		t, err := e.topics.Topic(ctx, name)
		if err != nil {
			return err
		}
		partitions, configs, err := change(t)
		if err != nil || validateOnly {
			return err
		}
		_, err = e.topics.Alter(ctx, t, partitions, configs)
		if !errors.Is(err, metadata.ErrVersionConflict) || try == maxAlterTries {
			return err
		}
	}
}

// checkPartitions enforces the partition limits. count is the topic's new total, of which added are new.
func (e *topicEditor) checkPartitions(count, added int32) error {
	if count > e.maxPartitions {
		return refuse(kerr.PolicyViolation, "%d partitions exceed the limit of %d for a topic",
			count, e.maxPartitions)
	}
	total := int64(added)
	for _, t := range e.topics.All() {
		total += int64(t.Partitions)
	}
	if total > e.maxPartitionsTotal {
		return refuse(kerr.PolicyViolation, "%d partitions of all topics exceed the limit of %d",
			total, e.maxPartitionsTotal)
	}
	return nil
}
