package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/share/deadletter"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// deadLetterTimeout bounds one append of dead letters.
const deadLetterTimeout = 5 * time.Second

const deadLetterTopicSetting = "errors.deadletterqueue.group.enable"

// DeadLetterTopics creates and appends to dead-letter topics by the rules that apply to clients, apart from ACLs and
// quotas. Its methods return deadletter.ErrRefused where a client would not retry.
type DeadLetterTopics struct {
	logs   Logs
	tier   Tier
	topics Topics
	now    func() time.Time
	audit  *audit.Log

	lookup  *topicLookup
	editor  *topicEditor
	batches *batchChecker

	autoCreate bool
}

func newDeadLetterTopics(d *Deps, shared *collaborators) DeadLetterTopics {
	return DeadLetterTopics{
		logs:   d.Logs,
		tier:   d.Tier,
		topics: d.Topics,
		now:    d.Now,
		audit:  d.Audit,

		lookup:  shared.lookup,
		editor:  shared.editor,
		batches: shared.batches,
	}
}

// Find implements deadletter.Writer.Find.
func (d DeadLetterTopics) Find(ctx context.Context, name string) (deadletter.Topic, error) {
	t, err := d.topics.Topic(ctx, name)
	if errors.Is(err, metadata.ErrUnknownTopic) {
		t, err = d.create(ctx, name)
	}
	if err != nil {
		return deadletter.Topic{}, err
	}
	v := d.lookup.view(t)
	if v.MaterializedView {
		return deadletter.Topic{}, fmt.Errorf("%w: %s is a materialized view: choose another topic", deadletter.ErrRefused, name)
	}
	if !v.DeadLetters || v.Internal() {
		return deadletter.Topic{},
			fmt.Errorf("%w: %s does not have %s=true", deadletter.ErrRefused, name, deadLetterTopicSetting)
	}
	return deadletter.Topic{ID: v.ID, Partitions: v.Partitions, MaxMessageBytes: int(v.MaxMessageBytes)}, nil
}

func (d DeadLetterTopics) create(ctx context.Context, name string) (t *metadata.Topic, err error) {
	if !d.autoCreate {
		return nil, fmt.Errorf("%w: %s does not exist, and errors.deadletterqueue.auto.create.topics.enable is false",
			deadletter.ErrRefused, name)
	}
	plan, err := d.editor.planTopic(ctx, name, -1, map[string]string{deadLetterTopicSetting: "true"})
	if err == nil {
		t, err = d.topics.Create(ctx, plan.name, plan.partitions, plan.configs)
		auditCreation(d.audit, audit.ByBroker("errors.deadletterqueue.auto.create.topics.enable"), plan, err)
	}
	if errorCode(err) == kerr.TopicAlreadyExists.Code { // created concurrently
		return d.topics.Topic(ctx, name)
	}
	return t, refusedUnlessRetriable(err)
}

// Append appends a batch to a partition on this broker, and waits as for acks=all.
func (d DeadLetterTopics) Append(ctx context.Context, topic uuid.UUID, index int32, raw []byte) error {
	const produceVersion = zstdProduce
	v, err := d.lookup.viewOf(d.topics.TopicByID(ctx, topic))
	if err != nil {
		return err
	}
	b, err := d.batches.withinLimits(ctx, v, len(raw), func(lim batch.Limits) (*batch.Batch, error) {
		return d.batches.admitRecords(v, raw, produceVersion, lim)
	})
	if err != nil {
		return refusedUnlessRetriable(err)
	}
	now := d.now()
	memory, err := d.tier.Admit(ctx, pressure.Write{
		Topic: v.Name, Partition: index, Cost: v.redisCost(b), Tiered: v.RemoteStorage && !v.RemoteCopyDisable,
		Request: pressure.Request{Bytes: len(raw), Sent: now, Began: now, Timeout: deadLetterTimeout},
	})
	if err != nil {
		b.Release()
		return fmt.Errorf("%w: %w", partition.ErrFull, err)
	}
	defer memory.Done()
	done := make(chan error, 1)
	opt := v.appendOptions()
	opt.AllReplicas = true
	opt.TimeoutMs = deadLetterTimeout.Milliseconds()
	d.logs.Append(v.ref(index), b, opt, func(_ partition.Appended, err error) { done <- err })
	select {
	case err := <-done:
		return refusedUnlessRetriable(err)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func refusedUnlessRetriable(err error) error {
	if err == nil {
		return nil
	}
	if code, _ := classify(err); !code.Retriable {
		return fmt.Errorf("%w: %w", deadletter.ErrRefused, err)
	}
	return err
}
