package cli

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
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
	s, _ := startShell(t)
	s.expect("", "topics create t -c max.message.bytes=1000", exitOK)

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
		kgo.SeedBrokers(s.address), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(sender))...)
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

	s.prints("consume t -e", want.String())
}
