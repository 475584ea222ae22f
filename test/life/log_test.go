package life

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaderErrors tell a client that the partition's leader is changing, or that a broker has yet to learn of the topic.
var leaderErrors = []error{
	kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.OffsetNotAvailable, kerr.RequestTimedOut,
	kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InconsistentTopicID,
}

// kafkaError makes the errors pending after which a client looks for the leader again.
func kafkaError(err error) error {
	if slices.ContainsFunc(leaderErrors, func(e error) bool { return errors.Is(err, e) }) {
		return pending("%v", err)
	}
	return err
}

type offsetLister func(context.Context, ...string) (kadm.ListedOffsets, error)

// listOffsets returns an offset for each partition of the model.
func (w *world) listOffsets(t *topic, list offsetLister) ([]int64, error) {
	listed, err := list(w.t.Context(), t.name)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("list offsets: %w", kafkaError(err))
	}
	if len(listed[t.name]) != len(t.partitions) {
		return nil, pending("the topic has %d partitions, want %d", len(listed[t.name]), len(t.partitions))
	}

	offsets := make([]int64, len(t.partitions))
	for i := range offsets {
		offsets[i] = listed[t.name][int32(i)].Offset
	}
	return offsets, nil
}

// stableEnds returns the ends of a topic's logs, once every transaction has its markers.
func (w *world) stableEnds(t *topic) ([]int64, error) {
	ends, err := w.listOffsets(t, w.admin.ListEndOffsets)
	if err != nil {
		return nil, err
	}
	stable, err := w.listOffsets(t, w.admin.ListCommittedOffsets)
	if err != nil {
		return nil, err
	}

	if !slices.Equal(ends, stable) {
		return nil, pending("a transaction is open: the logs end at %v, and are stable up to %v", ends, stable)
	}
	return ends, nil
}

// describe returns a topic as a broker knows it now.
func (w *world) describe(t *topic) (kmsg.MetadataResponseTopic, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.name}}
	response, err := request.RequestWith(w.t.Context(), w.client)
	if err != nil {
		return kmsg.MetadataResponseTopic{}, fmt.Errorf("describe the topic: %w", err)
	}
	return response.Topics[0], kafkaError(kerr.ErrorForCode(response.Topics[0].ErrorCode))
}

// readLog returns a partition's committed records. It sends its own fetches, because a consumer hides errors, and
// cannot tell when it has reached an end that has no record.
func (w *world) readLog(t *topic, index int) ([]row, error) {
	ends, err := w.stableEnds(t)
	if err != nil {
		return nil, err
	}
	starts, err := w.listOffsets(t, w.admin.ListStartOffsets)
	if err != nil {
		return nil, err
	}
	described, err := w.describe(t)
	if err != nil {
		return nil, err
	}

	var rows []row
	for offset := starts[index]; offset < ends[index]; {
		records, next, err := w.fetch(described, index, offset)
		if errors.Is(err, kerr.OffsetOutOfRange) && offset < t.partitions[index].expendable {
			return nil, pending("offset %d has just expired", offset)
		}
		if err != nil {
			return nil, fmt.Errorf("fetch offset %d: %w", offset, err)
		}
		if next <= offset {
			return nil, pending("a fetch at offset %d gets nothing, although the log ends at %d", offset, ends[index])
		}

		for _, r := range records {
			rows = append(rows, row{offset: r.Offset, timestamp: r.Timestamp.UnixMilli(), key: string(r.Key), value: text(r.Value)})
		}
		offset = next
	}
	return rows, nil
}

func text(value []byte) string {
	if value == nil {
		return null
	}
	return string(value)
}

// fetch returns the committed records of one response, and the offset to fetch next.
func (w *world) fetch(described kmsg.MetadataResponseTopic, index int, offset int64) ([]*kgo.Record, int64, error) {
	at := slices.IndexFunc(described.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return int(p.Partition) == index })
	if at < 0 || described.Partitions[at].Leader < 0 {
		return nil, 0, pending("the partition has no leader")
	}

	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition = int32(index)
	wanted.FetchOffset = offset
	wanted.PartitionMaxBytes = 1 << 20

	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel = 1
	request.MinBytes = 1
	request.MaxWaitMillis = 5000
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: *described.Topic, TopicID: described.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}

	response, err := request.RequestWith(w.t.Context(), retrying{w.client.Broker(int(described.Partitions[at].Leader))})
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return nil, 0, err
	}

	options := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()}
	fetched, next := kgo.ProcessFetchPartition(options, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return fetched.Records, next, kafkaError(fetched.Err)
}

// retrying reconnects to a broker that has been restarted since the last request.
type retrying struct{ broker *kgo.Broker }

func (r retrying) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	return r.broker.RetriableRequest(ctx, request)
}

// logEnd returns the end of one of a topic's logs.
func (w *world) logEnd(t *topic, p *partition) (end int64) {
	w.await("the end of "+t.name, func() error {
		ends, err := w.stableEnds(t)
		if err == nil {
			end = ends[slices.Index(t.partitions, p)]
		}
		return err
	})
	return end
}

// checkBrokersAgree passes if all brokers have the same id for a topic, and the model's partitions.
func (w *world) checkBrokersAgree(t *topic) error {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.name}}

	ids := map[[16]byte]bool{}
	for _, broker := range w.client.SeedBrokers() {
		response, err := request.RequestWith(w.t.Context(), retrying{broker})
		if err != nil {
			return err
		}

		described := response.Topics[0]
		ids[described.TopicID] = true
		if len(ids) > 1 || len(described.Partitions) != len(t.partitions) {
			return pending("a broker has %+v", described)
		}
	}
	return nil
}
