package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// produceTimestamps writes a record for each timestamp to partition 0, which kgo's producer could not.
func produceTimestamps(t *testing.T, broker, topic string, timestamps ...int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	described, err := kafkaadmin.DescribeTopic(t.Context(), client, topic)
	if err != nil {
		t.Fatal(err)
	}
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{})
	for offset, ms := range timestamps {
		b.Put(&record.Record{Offset: int64(offset), Timestamp: ms})
	}
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: topic, TopicID: described.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Finish()}},
	}}
	resp, err := req.RequestWith(t.Context(), client.Broker(int(described.Leaders[0])))
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestTimestampsAfter2262AreNeitherPrintedNorStoredWrongly(t *testing.T) {
	t.Parallel()
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.broker.rebalance-delay=0")
	s.expect("", "topics --create --topic far --config message.timestamp.after.max.ms=9223372036854775807", exitOK)
	s.expect(`{"timestamp":9223372036854}`, "produce far --format json", exitOK)
	s.expect(`{"timestamp":9223372036855}`, "produce far --format json", exitError, "line 1: .*not microseconds")
	produceTimestamps(t, s.address, "far", 253402214400000, 1577836800000, 1762671900123456)
	const all = "9223372036854,253402214400000,1577836800000,1762671900123456,"
	s.prints("consume far -e -f %d,", all)
	s.prints("consume far -e -g readers -f %d,", all)
	s.prints("consume far -o 1:2 -f %d{go#DateOnly#}", "9999-12-31")
	s.expect("", "consume far -o 3:4 --json", exitOK, `"timestamp":1762671900123456,`)
}
