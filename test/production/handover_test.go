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
	for id := range int32(3) {
		consumers = append(consumers, f.client(kgo.ConsumerGroup(groupOn(id, 3)), kgo.ConsumeTopics("t"),
			kgo.Dialer(harness.DialRetriably), kgo.FetchMaxWait(500*time.Millisecond)))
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

// groupOn returns the name of a group that a broker coordinates while so many brokers run.
func groupOn(broker int32, brokers int) string {
	var nodes []metadata.Node
	for id := range int32(brokers) {
		nodes = append(nodes, metadata.Node{ID: id})
	}
	for i := 0; ; i++ {
		if id, _ := metadata.GroupCoordinator(nodes, fmt.Sprint(i)); id == broker {
			return fmt.Sprint(i)
		}
	}
}
