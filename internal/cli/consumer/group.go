package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
)

const (
	groupPollWait = 500 * time.Millisecond
	commitTimeout = 30 * time.Second
)

func (c *Consumer) groupOptions() []kgo.Opt {
	if c.Group == "" || c.Share {
		return nil
	}
	isolation := kgo.ReadCommitted()
	if c.Query.Uncommitted {
		isolation = kgo.ReadUncommitted()
	}
	return []kgo.Opt{
		kgo.ConsumerGroup(c.Group), kgo.ConsumeTopics(c.Topics...), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		// To join any client's group.
		kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer(), kgo.CooperativeStickyBalancer()),
		kgo.ConsumeStartOffset(c.GroupStart), kgo.AdjustFetchOffsetsFn(c.adjustStart),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.RequestRetries(20),
		kgo.FetchIsolationLevel(isolation), kgo.FetchMaxBytes(8 << 20), kgo.FetchMaxWait(groupPollWait),
	}
}

type startOffsets = map[string]map[int32]kgo.Offset

// adjustStart applies --offset to the partitions without a committed offset. It counts -N in records, where kgo would
// count offsets. It moves an offset beyond the end to that end: kgo would reset it to the start, which is right only
// for a committed offset that has expired.
func (c *Consumer) adjustStart(ctx context.Context, offsets startOffsets) (startOffsets, error) {
	atLogBound := c.GroupStart.EpochOffset().Offset <= 0 && c.Last == 0
	if atLogBound || c.StartsAtTime {
		return offsets, nil
	}
	client, err := c.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for topic, partitions := range offsets {
		if err := c.adjustTopic(ctx, client, topic, partitions); err != nil {
			return nil, err
		}
	}
	return offsets, nil
}

func (c *Consumer) adjustTopic(
	ctx context.Context, client *kgo.Client, topic string, offsets map[int32]kgo.Offset,
) error {
	if c.Last > 0 {
		last, err := messages.FindLast(ctx, client, messages.Query{Topic: topic, Uncommitted: c.Query.Uncommitted}, c.Last)
		for partition, offset := range offsets {
			if offset.EpochOffset().Offset < 0 {
				offsets[partition] = offset.At(last.Starts[partition])
			}
		}
		return err
	}
	start := c.GroupStart.EpochOffset().Offset
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	for partition, offset := range offsets {
		if end := ends[topic][partition].Offset; offset.EpochOffset().Offset == start && start > end {
			offsets[partition] = offset.At(end)
		}
	}
	return cmp.Or(err, ends.Error())
}

func (c *Consumer) readGroup(ctx context.Context, client *kgo.Client) error {
	if err := c.checkTopics(ctx, client); err != nil {
		return err
	}
	for limit := c.Limit; limit == 0 || c.Out.Printed() < limit; {
		records, err := c.poll(ctx, client, max(0, limit-c.Out.Printed()))
		if err == nil && len(records) > 0 {
			err = c.printAndCommit(ctx, client, records)
		}
		client.AllowRebalance()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if len(records) == 0 && c.ExitAtEnd {
			if behind, err := c.groupIsBehind(ctx, client); err != nil || !behind {
				return err
			}
		}
	}
	return nil
}

// checkTopics fails for a topic that does not exist, for which kgo would wait silently.
func (c *Consumer) checkTopics(ctx context.Context, client *kgo.Client) error {
	for _, topic := range c.Topics {
		if _, err := c.hasRecords(ctx, client, messages.Query{Topic: topic, From: messages.BeforeEnd(0)}); err != nil {
			return err
		}
	}
	return nil
}

// poll returns at most limit records, or any number for 0. Errors that the client recovers from become warnings.
func (c *Consumer) poll(ctx context.Context, client *kgo.Client, limit int64) ([]*kgo.Record, error) {
	pollCtx, cancel := context.WithTimeout(ctx, groupPollWait)
	defer cancel()
	fetches := client.PollRecords(pollCtx, int(limit))
	for _, failure := range fetches.Errors() {
		if errors.Is(failure.Err, pollCtx.Err()) {
			continue
		}
		err := fmt.Errorf("consume as group %s: %w", kafkaadmin.Name(c.Group), failure.Err)
		if code, ok := errors.AsType[*kerr.Error](err); ok {
			permanent := !code.Retriable && !isRebalance(err)
			if permanent || code == kerr.UnknownTopicID {
				return nil, err
			}
		}
		c.Warn(err.Error() + "; retrying")
	}
	// Like the commit, this outlasts a signal, because the records will be printed.
	rereadCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitTimeout)
	defer cancel()
	if err := kafkaadmin.RereadTimestamps(rereadCtx, client, fetches); err != nil {
		c.Warn(err.Error())
	}
	return fetches.Records(), nil
}

func isRebalance(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.UnknownMemberID)
}

// printAndCommit commits records only after they were written, and does so even if ctx has ended.
func (c *Consumer) printAndCommit(ctx context.Context, client *kgo.Client, records []*kgo.Record) error {
	for _, r := range records {
		if err := c.Out.Print(ctx, r); err != nil {
			return err
		}
	}
	if err := c.Out.Flush(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitTimeout)
	defer cancel()
	err := client.CommitRecords(ctx, records...)
	if err == nil {
		return nil
	}
	message := fmt.Sprintf("group %s may read %s again, because the commit failed: %v", kafkaadmin.Name(c.Group),
		kafkaadmin.Count(len(records), "record"), err)
	if !isRebalance(err) {
		return errors.New(message)
	}
	c.Warn(message)
	return nil
}

// groupIsBehind looks for a record after the group's position. Comparing offsets is not enough, because a log may end
// with transaction markers or compacted offsets.
func (c *Consumer) groupIsBehind(ctx context.Context, client *kgo.Client) (bool, error) {
	offsets, err := kadm.NewClient(client).FetchOffsetsForTopics(ctx, c.Group, c.Topics...)
	if errors.Is(err, kerr.GroupIDNotFound) { // the client has not joined yet
		return true, nil
	} else if err != nil {
		return false, kafkaadmin.GroupError("read offsets of", c.Group, err, "")
	}
	for _, topic := range c.Topics {
		if behind, err := c.isBehind(ctx, client, topic, offsets[topic]); err != nil || behind {
			return behind, err
		}
	}
	return false, nil
}

func (c *Consumer) isBehind(
	ctx context.Context, client *kgo.Client, topic string, offsets map[int32]kadm.OffsetResponse,
) (bool, error) {
	committed := map[int32]int64{}
	var unread []int32
	for partition, offset := range offsets {
		committed[partition] = offset.At
		if offset.At < 0 {
			committed[partition] = math.MaxInt64
			unread = append(unread, partition)
		}
	}
	behind, err := c.hasRecords(ctx, client, messages.Query{Topic: topic, From: messages.Resume(committed)})
	if err != nil || behind || len(unread) == 0 {
		return behind, err
	}
	return c.hasRecords(ctx, client, messages.Query{Topic: topic, Partitions: unread, From: c.Query.From})
}

func (c *Consumer) hasRecords(ctx context.Context, client *kgo.Client, q messages.Query) (bool, error) {
	q.Uncommitted, q.Limit = c.Query.Uncommitted, 1
	read, err := messages.Read(ctx, client, q, func(*kgo.Record) error { return nil })
	return read.Matched > 0, err
}
