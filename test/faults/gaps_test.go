package faults

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

// These refusals happen before a batch reaches its partition.
func TestABatchBehindAnUnknownTopicOrAnInvalidBatchIsRetried(t *testing.T) {
	w := newWorld(t, harness.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(w.broker.Addr), kgo.MaxVersions(kversion.V3_6_0()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	send := func(sequence int32, value string, want error) {
		t.Helper()
		partitions := []kmsg.ProduceRequestTopicPartition{{Records: probe.Batch(value, 7, 0, sequence)}}
		req := &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}}
		resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		if err != want {
			t.Fatalf("sequence %d: got %v, want %v", sequence, err, want)
		}
	}

	send(0, "v", kerr.UnknownTopicOrPartition)
	w.topic("t", map[string]string{"max.message.bytes": "1000"})
	send(1, "v", kerr.NotEnoughReplicas)
	send(2, "v", kerr.NotEnoughReplicas)
	send(0, "v", nil)
	send(1, "v", nil)

	send(2, strings.Repeat("v", 2000), kerr.MessageTooLarge)
	send(3, "v", kerr.NotEnoughReplicas)
	send(3, "v", kerr.OutOfOrderSequenceNumber) // The producer has skipped a batch.
	send(2, "v", nil)
}
