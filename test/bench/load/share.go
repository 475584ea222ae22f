package load

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/test/bench/stats"
)

// shareMember fetches from partition 0 and accepts each response in a request of its own, as a Java consumer that
// calls commitSync does. It does not decode records, so that the broker sets the pace.
type shareMember struct {
	broker    *kgo.Broker
	group, id string
	topic     [16]byte
	epoch     int32
	latencies []int64
}

// runShare has Consumers members of a new share group work off a topic of one partition.
func runShare(ctx context.Context, spec Spec) (Result, error) {
	group, members := fmt.Sprint(spec.Topic, "-", spec.Consumers), make([]*shareMember, spec.Consumers)
	for i := range members {
		client, err := spec.newClient()
		if err != nil {
			return Result{}, err
		}
		defer client.Close()
		if i == 0 {
			err = startAtZero(ctx, client, group, spec.Topic)
		}
		if members[i] = (&shareMember{group: group, id: fmt.Sprintf("member%015dA", i)}); err == nil {
			err = members[i].join(ctx, client, spec.Topic)
		}
		if err != nil {
			return Result{}, fmt.Errorf("join share group: %w", err)
		}
	}
	var accepted, took atomic.Int64
	working, ctx := errgroup.WithContext(ctx)
	began := time.Now()
	for _, m := range members {
		working.Go(func() error {
			for accepted.Load() < int64(spec.Records) {
				n, err := m.step(ctx)
				if err != nil {
					return err
				}
				if n > 0 && accepted.Add(n) >= int64(spec.Records) {
					took.Store(int64(time.Since(began)))
				}
			}
			return nil
		})
	}
	if err := working.Wait(); err != nil {
		return Result{}, fmt.Errorf("after %d records: %w", accepted.Load(), err)
	}
	var latencies []int64
	for _, m := range members {
		latencies = slices.Concat(latencies, m.latencies)
	}
	return Result{
		ConsumedPerSecond: float64(spec.Records) / time.Duration(took.Load()).Seconds(),
		Acknowledged:      stats.QuantilesOf(latencies),
	}, nil
}

// startAtZero creates the group. It retries while Kafka creates and loads the topics of its coordinators.
func startAtZero(ctx context.Context, client *kgo.Client, group, topic string) error {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		reset, err := kadm.NewClient(client).AlterShareGroupOffsets(ctx, group, kadm.Offsets{topic: {0: {}}})
		if err = cmp.Or(err, reset.Error()); !kerr.IsRetriable(err) || time.Now().After(deadline) {
			return err
		}
	}
}

// join sends one heartbeat, whose session outlasts the measurement, and finds the partition's leader.
func (m *shareMember) join(ctx context.Context, client *kgo.Client, topic string) error {
	beat, err := (&kmsg.ShareGroupHeartbeatRequest{
		GroupID: m.group, MemberID: m.id, SubscribedTopicNames: []string{topic},
	}).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	found, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	t := found.Topics[0]
	if err := kerr.ErrorForCode(cmp.Or(beat.ErrorCode, t.ErrorCode)); err != nil {
		return err
	}
	m.topic, m.broker = t.TopicID, client.Broker(int(t.Partitions[0].Leader))
	return nil
}

// step fetches with the Java client's defaults, and returns how many records it accepted.
func (m *shareMember) step(ctx context.Context) (records int64, err error) {
	r, err := (&kmsg.ShareFetchRequest{
		GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.epoch, MaxWaitMillis: 500, MinBytes: 1,
		MaxBytes: 50 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{
			{TopicID: m.topic, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)},
		},
	}).RequestWith(ctx, m.broker)
	if m.epoch++; err != nil {
		return 0, err
	}
	if r.ErrorCode != 0 || len(r.Topics) == 0 {
		return 0, kerr.ErrorForCode(r.ErrorCode)
	}
	var acks []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
	for _, a := range r.Topics[0].Partitions[0].AcquiredRecords {
		records += a.LastOffset - a.FirstOffset + 1
		acks = append(acks, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: a.FirstOffset, LastOffset: a.LastOffset, AcknowledgeTypes: []int8{int8(kgo.AckAccept)},
		})
	}
	if records == 0 {
		return 0, kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	}
	return records, m.accept(ctx, acks)
}

func (m *shareMember) accept(
	ctx context.Context, acks []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch,
) error {
	sent := time.Now()
	r, err := (&kmsg.ShareAcknowledgeRequest{
		GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.epoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{
			TopicID: m.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: acks}},
		}},
	}).RequestWith(ctx, m.broker)
	if m.epoch++; err != nil {
		return err
	}
	if m.latencies = append(m.latencies, int64(time.Since(sent))); r.ErrorCode != 0 {
		return kerr.ErrorForCode(r.ErrorCode)
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}
