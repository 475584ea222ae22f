package mirror_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// place sends batches, each given by its records' offsets, for the offsets [from, to) of partition 0.
func (c *cluster) place(topic string, from, to int64, batches ...[]int64) error {
	part := kmsg.ProduceRequestTopicPartition{}
	part.UnknownTags.Set(mirrorwire.Tag, mirrorwire.Range{From: from, To: to}.Encode())
	for _, offsets := range batches {
		var b batch.Builder
		b.Reset(part.Records, batch.BuildOptions{})
		for _, offset := range offsets {
			b.Put(&record.Record{Offset: offset, Value: []byte("v")})
		}
		part.Records = b.Finish()
	}
	return c.send(topic, part)
}

// send returns the error for one partition, with the broker's message.
func (c *cluster) send(topic string, part kmsg.ProduceRequestTopicPartition) error {
	topics, err := c.Admin.ListTopics(c.t.Context(), topic)
	check(c.t, err)
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.ProduceRequestTopicPartition{part}}}
	resp, err := req.RequestWith(c.t.Context(), c.Client)
	check(c.t, err)
	if result := resp.Topics[0].Partitions[0]; result.ErrorCode != 0 {
		return fmt.Errorf("%s: %w", *result.ErrorMessage, kerr.ErrorForCode(result.ErrorCode))
	}
	return nil
}

func TestOnlyAMirrorTakesOffsetsAndOnlyAtItsEnd(t *testing.T) {
	parallel(t)
	c := start(t)
	c.create("ordinary", 1)
	c.create("mirror", 1, "mirror.enable=true")
	const far = 1 << 55
	for i, step := range []struct {
		got, want error
	}{
		{c.place("ordinary", 0, 6, []int64{5}), kerr.PolicyViolation},
		{c.place("mirror", 0, 20, []int64{5, 6}, []int64{9, 12}), nil},
		{c.place("mirror", 0, 20, []int64{5, 6}, []int64{9, 12}), kerr.OutOfOrderSequenceNumber},
		{c.place("mirror", 21, 30, []int64{25}), kerr.OutOfOrderSequenceNumber},
		{c.place("mirror", 21, 30), kerr.OutOfOrderSequenceNumber},
		{c.place("mirror", 20, 30, []int64{19}), kerr.InvalidRecord},
		{c.place("mirror", 20, 30, []int64{30}), kerr.InvalidRecord},
		{c.place("mirror", 20, 30, []int64{25}, []int64{25}), kerr.InvalidRecord},
		{c.place("mirror", 20, far), nil},
		{c.place("mirror", far, far+2, []int64{far + 1}), nil},
	} {
		if !errors.Is(step.got, step.want) {
			t.Errorf("step %d: %v, want %v", i, step.got, step.want)
		}
	}

	const refusal = "mirror is a read-only mirror until `korvet migrate --cutover`"
	expectError(t, c.send("mirror", kmsg.ProduceRequestTopicPartition{}), refusal)
	expectError(t, c.Client.ProduceSync(bounded(t), &kgo.Record{Topic: "mirror"}).FirstErr(), "POLICY_VIOLATION")
	for i, versions := range []*kversion.Versions{kversion.Stable(), kversion.V3_6_0()} { // the latter adds partitions first
		producer := c.open(kgo.TransactionalID(fmt.Sprint(i)), kgo.MaxVersions(versions))
		check(t, producer.BeginTransaction())
		if err := producer.ProduceSync(bounded(t), &kgo.Record{Topic: "mirror"}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("a transactional producer: %v", err)
		}
		_ = producer.EndTransaction(bounded(t), kgo.TryAbort) // it may fail, but must write no marker
	}
	c.broker.Restart()
	var offsets []string
	for _, line := range c.read("mirror") {
		var partition, offset int64
		_, err := fmt.Sscanf(line, "%d %d", &partition, &offset)
		check(t, err)
		offsets = append(offsets, fmt.Sprint(offset))
	}
	want := []string{"5", "6", "9", "12", fmt.Sprint(far + 1)}
	if _, ends := c.bounds("mirror"); !slices.Equal(offsets, want) || ends[0] != far+2 {
		t.Errorf("records at %v, end %v", offsets, ends)
	}

	check(t, c.alter("mirror", "mirror.enable", "false"))
	if err := c.place("mirror", far+2, far+9); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("choosing offsets after the cutover: %v", err)
	}
	expectError(t, c.alter("mirror", "mirror.enable", "true"), "only a new topic can be a mirror")
	expectError(t, c.alter("ordinary", "mirror.enable", "true"), "only a new topic can be a mirror")
}

func (c *cluster) allow(principal, topic string, operations ...kadm.ACLOperation) {
	c.t.Helper()
	created, err := c.Admin.CreateACLs(c.t.Context(), kadm.NewACLs().Allow(principal).Topics(topic).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...))
	check(c.t, err)
	check(c.t, created[0].Err)
}
