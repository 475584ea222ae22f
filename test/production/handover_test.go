package production

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/test/harness"
)

func TestClientsSeeNoErrorWhenBrokersStopOrDie(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := startFleet(t, 3)
	producer := f.client()
	var consumers []*kgo.Client
	nodes := []metadata.Node{{ID: 0}, {ID: 1}, {ID: 2}}
	for i := 0; len(consumers) < len(nodes); i++ { // one group on each broker
		if id, _ := metadata.GroupCoordinator(nodes, fmt.Sprint(i)); int(id) == len(consumers) {
			consumers = append(consumers, f.client(kgo.ConsumerGroup(fmt.Sprint(i)), kgo.ConsumeTopics("t"),
				kgo.Dialer(harness.DialRetriably), kgo.FetchMaxWait(500*time.Millisecond)))
		}
	}
	for round, disturb := range []func(){func() {}, f.Brokers[2].Stop, f.Brokers[1].Kill9} {
		disturb()
		f.produce(producer)
		for _, c := range consumers {
			for read := 0; read < fleetPartitions; {
				fetches := c.PollFetches(f.ctx)
				f.must(nil, fetches.Err())
				for r := range fetches.RecordsAll() {
					if read++; r.Offset != int64(round) {
						t.Fatalf("round %d: read offset %d of partition %d", round, r.Offset, r.Partition)
					}
				}
			}
			f.must(nil, c.CommitUncommittedOffsets(f.ctx))
			if _, generation := c.GroupMetadata(); generation != 1 {
				t.Errorf("round %d: a group has rebalanced to generation %d", round, generation)
			}
		}
	}
}
