package production

import (
	"context"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestResumedBrokerRefusesRequestsThatWereRetriedElsewhere(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := startFleet(t, 2)
	id, frozen := groupOn(1, 2), f.Brokers[1]
	brokers := f.client(kgo.MaxVersions(kversion.V3_5_0())).SeedBrokers()
	initProducer := &kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}

	frozen.Pause()
	var abandoned []net.Conn
	for _, req := range []kmsg.Request{commitRequest(id, "t", 1), initProducer} {
		conn, err := net.Dial("tcp", frozen.Addr)
		f.must(conn, err)
		defer conn.Close()
		req.SetVersion(4)
		f.must(conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)))
		abandoned = append(abandoned, conn)
	}
	redistest.Eventually(t, "the other broker to take over", func() bool { return commits(f.ctx, brokers[0], commitRequest(id, "t", 2)) })
	producer, err := initProducer.RequestWith(f.ctx, brokers[0])
	f.must(producer, err)
	f.must(nil, kerr.ErrorForCode(producer.ErrorCode))
	frozen.Resume()
	for _, conn := range abandoned {
		f.must(io.ReadFull(conn, make([]byte, 4)))
	}

	describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}
	var state kmsg.DescribeTransactionsResponseTransactionState
	redistest.Eventually(t, "the resumed broker to coordinate again", func() bool {
		resp, err := describe.RequestWith(f.ctx, brokers[1])
		f.must(resp, err)
		state = resp.TransactionStates[0]
		return state.ErrorCode == 0
	})
	if state.ProducerEpoch != producer.ProducerEpoch {
		t.Errorf("the producer of epoch %d was fenced by epoch %d", producer.ProducerEpoch, state.ProducerEpoch)
	}
	offsets, err := f.admin.FetchOffsets(f.ctx, id)
	if got := offsets["t"][0].At; err != nil || got != 2 {
		t.Errorf("the committed offset is %d, %v, want 2", got, err)
	}
}

// commitRequest commits an offset of partition 0 without being a member.
func commitRequest(group, topic string, offset int64) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
	return req
}

func commits(ctx context.Context, broker *kgo.Broker, req *kmsg.OffsetCommitRequest) bool {
	resp, err := req.RequestWith(ctx, broker)
	return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
}
