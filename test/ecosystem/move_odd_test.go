package ecosystem_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	stored "github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAMovePassesWhatOnlyApacheKafkaStoresAndWhatItHasRemoved(t *testing.T) {
	m := newMove(t, "odd.")
	move := func(action ...string) string {
		return harness.Command(t, append([]string{
			"migrate", "--keep-offsets", "--topics", "odd.*", "-b", m.kafka.addr, "--to-bootstrap-server", m.to.broker.Addr,
		}, action...)...)
	}
	const nanos = 1_762_671_900_123_456_789
	meters := m.from.createTopic("meters", 1, "message.timestamp.after.max.ms=9223372036854775807")
	m.from.produce(&kgo.Record{Topic: meters, Timestamp: time.UnixMilli(5)})
	m.from.produce(&kgo.Record{Topic: meters, Timestamp: time.UnixMilli(6), Headers: []kgo.RecordHeader{{Key: "\xb5s"}}})
	m.from.produceStamped(meters, nanos)
	users := m.from.createTopic("users", 1, "cleanup.policy=compact", "segment.ms=100", "delete.retention.ms=1",
		"min.cleanable.dirty.ratio=0.01")
	put := func(key string, value []byte) {
		m.from.produce(&kgo.Record{Topic: users, Key: []byte(key), Value: value})
	}
	put("stays", []byte("1"))
	put("leaves", []byte("1"))

	if plan := move("--plan"); !strings.Contains(plan, "odd.meters, partition 0, first at offset 2: the timestamp") {
		t.Errorf("the plan lacks the timestamp:\n%s", plan)
	}
	move("--run", "--stop-when-caught-up")
	var got []string
	for _, r := range m.to.readTo(m.to.bounds(meters)) {
		got = append(got, fmt.Sprintf("%d %q", r.Timestamp.UnixMilli(), r.Headers))
	}
	want := []string{
		"5 []", `6 [{"�s" ""} {"korvet.original.header.name" "\xb5s"}]`,
		`1762671900123 [{"korvet.original.timestamp" "1762671900123456789"}]`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("the mirror has %q, want %q", got, want)
	}

	put("leaves", nil)
	newestOfLeaver := func(w *world) (newest *kgo.Record) {
		for _, r := range w.readTo(w.bounds(users)) {
			if string(r.Key) == "leaves" {
				newest = r
			}
		}
		return newest
	}
	m.from.await("the removal of the tombstone", func() error {
		put("stays", []byte("2"))
		if newestOfLeaver(m.from) != nil {
			return errors.New("it is still there")
		}
		return nil
	})
	move("--cutover", "--quiet", "100ms")
	if r := newestOfLeaver(m.to); r != nil && r.Value != nil {
		t.Errorf("the deleted key still has its value at offset %d", r.Offset)
	}
	m.sameBounds(users)
}

// produceStamped sends a record with a timestamp that kgo's conversions would not keep.
func (w *world) produceStamped(topic string, timestamp int64) {
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{})
	b.Put(&stored.Record{Timestamp: timestamp})
	described, err := w.admin.ListTopics(w.context(), topic)
	if err != nil {
		w.t.Fatal(err)
	}
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: topic, TopicID: described[topic].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Finish()}},
	}}
	resp, err := req.RequestWith(w.context(), w.client)
	if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		w.t.Fatalf("%+v, %v", resp, err)
	}
}
