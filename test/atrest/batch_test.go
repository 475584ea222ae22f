package atrest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestZstdBatchesOfJSONTakeUnderAFifthOfPlainRecords(t *testing.T) {
	b, _, redis := start(t, "--korvet.broker.tail-cache-bytes=0")
	memory := func(topic string, codec kgo.CompressionCodec, settings ...string) float64 {
		job := harness.Job{
			Seeds: []string{b.Addr}, Topic: topic, Partitions: 1, Value: func(i int) []byte { return payload(i, 1024) },
			Options: []kgo.Opt{kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(64 << 10), kgo.ManualFlushing()},
		}
		job.Create(t, settings...)
		job.Produce(t, 3e6)
		job.Verify(t)
		return float64(usage(t, redis, "korvet:storage:local:"+topic+":0"))
	}
	plain := memory("plain", kgo.NoCompression())
	for by, bytes := range map[string]float64{
		"producer": memory("producer", kgo.ZstdCompression(), "storage.layout=batch"),
		"broker":   memory("broker", kgo.NoCompression(), "storage.layout=batch", "storage.compression.type=zstd"),
	} {
		t.Logf("compressed by the %s: %.3f of plain records", by, bytes/plain)
		if bytes >= 0.2*plain {
			t.Errorf("compressed by the %s: %.0f B, plain records %.0f B", by, bytes, plain)
		}
	}
}
