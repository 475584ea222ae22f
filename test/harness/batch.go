package harness

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// Batch encodes values as one record batch. A kgo client does not promise one batch, even with ManualFlushing: it may
// send the first records while it buffers the others.
func Batch(codec batch.Codec, values ...[]byte) []byte {
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{Codec: codec, Level: batch.DefaultLevel})

	now := time.Now().UnixMilli()
	for i, value := range values {
		builder.Put(&record.Record{Offset: int64(i), Timestamp: now, Value: value})
	}
	return builder.Finish()
}

// ProduceBatch sends an encoded batch once to partition 0 at a broker, and returns the error of the answer.
func ProduceBatch(t testing.TB, addr, topic string, encoded []byte) error {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.MaxVersions(kversion.V3_0_0())) // topics by name
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	request := kmsg.NewPtrProduceRequest()
	request.Topics = []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: encoded}}},
	}
	response, err := request.RequestWith(t.Context(), client.SeedBrokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}
