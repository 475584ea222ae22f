package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// DescribeProducers (key 61), version 0 (KIP-664): the producers that the leader of a partition remembers.

// The limits of one request. kafka-transactions find-hanging asks for 500 partitions, and each may have thousands of producers.
const (
	maxProducerPartitions = 1000
	maxDescribedProducers = 1_000_000
)

func (a *API) describeProducers(c *call, req *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeProducersResponse()
	asked, described := 0, 0
	for _, t := range req.Topics {
		topic := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out := kmsg.DescribeProducersResponseTopicPartition{Partition: p}
			var list []partition.ProducerState
			err := refuse(kerr.InvalidRequest, "More than %d partitions or %d producers in one request.", maxProducerPartitions, maxDescribedProducers)
			if asked++; asked <= maxProducerPartitions && described < maxDescribedProducers {
				list, err = a.producersOf(c, t.Topic, p)
				described += len(list)
			}
			out.ErrorCode, out.ErrorMessage = errorCode(err), errorMessage(err)
			for _, s := range list {
				out.ActiveProducers = append(out.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
					ProducerID: s.ID, ProducerEpoch: int32(s.Epoch), LastSequence: s.LastSequence, LastTimestamp: s.LastMs,
					CoordinatorEpoch: s.CoordinatorEpoch, CurrentTxnStartOffset: s.TxnStartOffset,
				})
			}
			topic.Partitions = append(topic.Partitions, out)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (a *API) producersOf(c *call, topic string, p int32) ([]partition.ProducerState, error) {
	if err := c.authorize(acl.Topic, topic); err != nil {
		return nil, err
	}
	view, err := a.existingPartition(c.ctx, topic, p)
	if err != nil {
		return nil, err
	}
	if id, ok := metadata.Leader(a.cluster.Nodes(), view.ID, p); !ok || id != a.cluster.Self().ID {
		return nil, kerr.NotLeaderForPartition
	}
	return a.logs.Producers(c.ctx, view.ref(p))
}
