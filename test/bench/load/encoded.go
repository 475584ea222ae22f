package load

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// encodedBatchBytes is the size of the values in a batch that is encoded beforehand.
const encodedBatchBytes = 200_000

// runEncoded sends one lz4 batch again and again, without idempotence, so that the client takes almost no CPU time. Each
// partition has its own connection, and one request in flight.
func runEncoded(ctx context.Context, spec Spec) (Result, error) {
	perBatch := max(encodedBatchBytes/spec.RecordSize, 1)
	repeats := max(spec.Records/perBatch/int(spec.Partitions), 1)
	encoded := encodeBatch(spec.content(1), perBatch)

	var senders []func() error
	for partition := range spec.Partitions {
		client, err := spec.newClient()
		if err != nil {
			return Result{}, fmt.Errorf("make producer: %w", err)
		}
		defer client.Close()

		metadata, err := kadm.NewClient(client).Metadata(ctx, spec.Topic)
		if err != nil {
			return Result{}, fmt.Errorf("find leaders: %w", err)
		}
		topic := metadata.Topics[spec.Topic]
		leader := client.Broker(int(topic.Partitions[partition].Leader))
		send := func() error { return sendBatch(ctx, leader, topic, partition, encoded) }

		// The first request opens the connection, which is not measured.
		if err := send(); err != nil {
			return Result{}, err
		}
		senders = append(senders, send)
	}

	began := time.Now()
	if err := repeatAll(senders, repeats); err != nil {
		return Result{}, err
	}
	records := repeats * perBatch * len(senders)
	return Result{ProducedPerSecond: float64(records) / time.Since(began).Seconds()}, nil
}

func encodeBatch(content *Content, records int) []byte {
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{Codec: batch.LZ4, Level: batch.DefaultLevel})
	now := time.Now().UnixMilli()
	for i := range records {
		builder.Put(&record.Record{Offset: int64(i), Timestamp: now, Value: content.Next()})
	}
	return builder.Finish()
}

func sendBatch(ctx context.Context, leader kmsg.Requestor, topic kadm.TopicDetail, partition int32, encoded []byte) error {
	request := kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: topic.Topic, TopicID: topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: encoded}},
	}}}
	response, err := request.RequestWith(ctx, leader)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("produce to partition %d: %w", partition, err)
	}
	return nil
}

// repeatAll runs the senders side by side.
func repeatAll(senders []func() error, repeats int) error {
	var sending errgroup.Group
	for _, send := range senders {
		sending.Go(func() error {
			for range repeats {
				if err := send(); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return sending.Wait()
}
