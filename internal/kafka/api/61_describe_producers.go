package api

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// DescribeProducers (key 61), version 0 (KIP-664), returns the producer state held by a partition's leader.

// The limits of one response. Further partitions get NOT_LEADER_OR_FOLLOWER, the only error after which Java's admin
// client asks for them again. Flink asks for all partitions at once, and each may have thousands of producers.
const (
	maxProducerPartitions = 100_000
	maxDescribedProducers = 1_000_000
)

func (h *logHandler) describeProducers(c *call, req *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeProducersResponse()
	var work []func()
	var described atomic.Int64
	responseFull := errorMessage(refuse(kerr.NotLeaderForPartition, "The response is full: ask again."))
	for _, t := range req.Topics {
		partitions := make([]kmsg.DescribeProducersResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			out := &partitions[i]
			out.Partition, out.ErrorCode = p, kerr.NotLeaderForPartition.Code
			if len(work) == maxProducerPartitions {
				continue
			}
			work = append(work, func() {
				if described.Load() >= maxDescribedProducers {
					out.ErrorMessage = responseFull
					return
				}
				list, err := h.producersOf(c, t.Topic, p)
				described.Add(int64(len(list)))
				out.ErrorCode, out.ErrorMessage = errorCode(err), errorMessage(err)
				out.ActiveProducers = activeProducers(list)
			})
		}
		resp.Topics = append(resp.Topics, kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: partitions})
	}
	inParallel(work)
	return resp
}

func activeProducers(list []partition.ProducerState) []kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	active := make([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, len(list))
	for i, s := range list {
		active[i] = kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: s.ID, ProducerEpoch: int32(s.Epoch), LastSequence: s.LastSequence, LastTimestamp: s.LastMs,
			CoordinatorEpoch: s.CoordinatorEpoch, CurrentTxnStartOffset: s.TxnStartOffset,
		}
	}
	return active
}

func (h *logHandler) producersOf(c *call, topic string, p int32) ([]partition.ProducerState, error) {
	if err := c.authorize(acl.Topic, topic); err != nil {
		return nil, err
	}
	view, err := h.lookup.existingPartition(c.ctx, topic, p)
	if err != nil {
		return nil, err
	}
	if id, ok := metadata.Leader(h.cluster.Nodes(), view.ID, p); !ok || id != h.cluster.Self().ID {
		return nil, kerr.NotLeaderForPartition
	}
	return h.logs.Producers(c.ctx, view.ref(p))
}
