package api

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// manyProducers reports the same number of producers for every partition.
type manyProducers struct {
	*fakeLogs
	count int
}

func (l manyProducers) Producers(context.Context, partition.Ref) ([]partition.ProducerState, error) {
	return make([]partition.ProducerState, l.count), nil
}

func TestDescribeProducersServesWideTopics(t *testing.T) {
	for _, c := range []struct{ producers, requests int }{{2, 1}, {1000, 2}} {
		b := newBroker(t, nil)
		b.deps.Logs = manyProducers{b.logs, c.producers}
		b.rebuild()
		b.create("wide", 1200, nil)
		var left []int32
		for p := range int32(1200) {
			left = append(left, p)
		}
		for range c.requests {
			req := kmsg.NewPtrDescribeProducersRequest()
			req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "wide", Partitions: left}}
			left = nil
			for _, p := range do[*kmsg.DescribeProducersResponse](b, req, 0).Topics[0].Partitions {
				switch code := codeName(p.ErrorCode); {
				case code == "NOT_LEADER_FOR_PARTITION":
					left = append(left, p.Partition)
				case p.ErrorCode != 0 || len(p.ActiveProducers) != c.producers:
					t.Fatalf("partition %d: %s with %d producers", p.Partition, code, len(p.ActiveProducers))
				}
			}
		}
		if len(left) > 0 {
			t.Errorf("%+v: %d partitions are not described", c, len(left))
		}
	}
}
