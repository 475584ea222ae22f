package loader

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

const (
	maxChunkBytes   = 1_000_000 // just below Kafka's default max.message.bytes
	maxChunkRecords = 20_000
	recordFraming   = 16 // bytes that a record takes in a batch besides its contents, roughly
	chunkLinger     = 10 * time.Millisecond
)

var errNotSent = errors.New("the record was not sent, because an earlier one failed")

// chunker produces to a topic whose max.message.bytes is unknown. kgo needs that limit in advance, and cannot split a
// batch that the broker finds too large. So the chunker sends one chunk of records at a time, and resends a refused one
// in halves; only a record that is too large on its own fails. Records keep their order within each partition.
type chunker struct {
	client *kgo.Client     // with the chunker's options
	ctx    context.Context // ends the wait for acknowledgements

	buffering sync.Mutex // held while the client is given a chunk

	mu      sync.Mutex
	pending []pendingRecord
	bytes   int // of pending
	// limit bounds a chunk of several records. It is 0 until the first record was stored: while kgo loads the topic's
	// metadata, it can spread a chunk over several batches.
	limit  int
	failed bool
}

type pendingRecord struct {
	record *kgo.Record
	done   func(error)
	err    error
}

func (p pendingRecord) size() int { return messages.Size(p.record) + recordFraming }

// options make the client send a chunk only when it is complete, which usually gives one batch in each partition.
func (c *chunker) options() []kgo.Opt {
	return []kgo.Opt{kgo.ManualFlushing(), kgo.MaxBufferedRecords(maxChunkRecords), kgo.WithHooks(c)}
}

// OnBrokerRead holds an answer back until the client has the whole chunk. If kgo's sender is still running from the last
// flush, it sends the start of a chunk early. A refusal fails only the records that are buffered by then, so the rest of
// the chunk would overtake the refused ones.
func (c *chunker) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	c.buffering.Lock()
	defer c.buffering.Unlock()
}

// add queues a record, and blocks while a full chunk is sent. The records after a failed one get errNotSent.
func (c *chunker) add(r *kgo.Record, done func(error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := pendingRecord{record: r, done: done}
	if c.bytes+p.size() > c.limit || len(c.pending) == maxChunkRecords {
		c.sendPending()
	}
	if len(c.pending) == 0 {
		time.AfterFunc(chunkLinger, c.flush)
	}
	c.pending = append(c.pending, p)
	c.bytes += p.size()
}

// flush sends the queued records, and waits for their outcome or the end of c.ctx.
func (c *chunker) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sendPending()
}

func (c *chunker) sendPending() {
	queue := c.pending
	c.pending, c.bytes = nil, 0
	for len(queue) > 0 && !c.failed {
		n, bytes := 1, queue[0].size()
		for ; n < len(queue) && bytes+queue[n].size() <= c.limit; n++ {
			bytes += queue[n].size()
		}
		if !c.send(queue[:n]) {
			c.failed = true
			queue = queue[n:]
			break
		}
		var refused []pendingRecord
		for _, p := range queue[:n] {
			if n > 1 && errors.Is(p.err, kerr.MessageTooLarge) {
				refused = append(refused, p)
				c.limit = bytes / 2
				continue
			}
			c.failed = c.failed || p.err != nil
			p.done(p.err)
		}
		queue = queue[n:]
		if len(refused) > 0 {
			queue = append(refused, queue...)
		}
		if c.limit == 0 {
			c.limit = maxChunkBytes
		}
	}

	for _, p := range queue {
		p.done(errNotSent)
	}
}

// send sets the outcome of each record. It returns false if c.ctx ended first.
func (c *chunker) send(chunk []pendingRecord) bool {
	var outcomes sync.WaitGroup
	outcomes.Add(len(chunk))

	c.buffering.Lock()
	for i := range chunk {
		c.client.Produce(context.Background(), chunk[i].record, func(_ *kgo.Record, err error) {
			chunk[i].err = err
			outcomes.Done()
		})
	}
	c.buffering.Unlock()

	if c.client.Flush(c.ctx) != nil {
		return false
	}
	outcomes.Wait()
	return true
}
