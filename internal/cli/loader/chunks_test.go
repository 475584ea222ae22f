package loader

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/test/harness"
)

// earlySender makes a client send what it has when one record arrives, as a sender does that is still running from the
// last flush. It then leaves the broker time to answer.
type earlySender struct {
	before *kgo.Record
	flush  func()
	once   sync.Once
}

func (s *earlySender) OnProduceRecordBuffered(r *kgo.Record) {
	if r != s.before {
		return
	}
	s.once.Do(func() {
		go s.flush()
		time.Sleep(300 * time.Millisecond)
	})
}

func TestTheRestOfAChunkDoesNotOvertakeItsRefusedStart(t *testing.T) {
	t.Parallel()
	broker := harness.Start(t, harness.Options{Own: true})
	reader, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	limit := map[string]*string{"max.message.bytes": new("1000")}
	if _, err := kadm.NewClient(reader).CreateTopic(t.Context(), 1, 1, limit, "t"); err != nil {
		t.Fatal(err)
	}

	var want strings.Builder
	records := make([]*kgo.Record, 30)
	for i := range records {
		records[i] = &kgo.Record{Topic: "t", Value: fmt.Appendf(nil, "%050d", i)}
		fmt.Fprintf(&want, "%s\n", records[i].Value)
	}

	// The records before the 26th exceed the topic's limit, and the others fit.
	chunks := &chunker{ctx: t.Context()}
	sender := &earlySender{before: records[25], flush: func() { _ = chunks.client.Flush(t.Context()) }}
	client, err := kgo.NewClient(append(chunks.options(),
		kgo.SeedBrokers(broker.Addr), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(sender))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	chunks.client = client

	for _, r := range records {
		chunks.pending = append(chunks.pending, pendingRecord{record: r, done: func(err error) {
			if err != nil {
				t.Errorf("record %s: %v", r.Value, err)
			}
		}})
	}
	chunks.flush()

	var got strings.Builder
	_, err = messages.Read(t.Context(), reader, messages.Query{Topic: "t"}, func(r *kgo.Record) error {
		fmt.Fprintf(&got, "%s\n", r.Value)
		return nil
	})
	if err != nil || got.String() != want.String() {
		t.Errorf("the topic has\n%swant\n%s%v", &got, &want, err)
	}
}
