package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/resume"
)

const interruptGrace = 3 * time.Second // for records in flight

// producer sends a stream of records to one topic, with idempotence and acks=all.
type producer struct {
	client             *kgo.Client
	topic              string
	timeout            time.Duration
	destination        destination
	limit              int // the topic's max.message.bytes; 0 if it is unknown
	chunks             chunker
	keys               keyPlacer
	refusal            lastRefusal
	sent, acked, bytes atomic.Int64

	ends   map[int32]int64 // of the partitions, before the first record; nil if they are unknown
	ledger *resume.Ledger
}

// sendFunc takes a record with its number in the input.
type sendFunc func(number int64, at inputLine, r *kgo.Record) error

func (p *producer) options(codec kgo.CompressionCodec) []kgo.Opt {
	options := []kgo.Opt{
		messages.Partitioner(), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.StopProducerOnDataLossDetected(),
		kgo.ProducerBatchCompression(codec), kgo.WithLogger(&p.refusal),
	}
	if p.limit == 0 {
		options = append(options, p.chunks.options()...)
	}
	return append(options, p.sizeOptions()...)
}

func (p *producer) summary() string {
	return fmt.Sprintf("produced %s (%s) to %s", output.Count(int(p.acked.Load()), "record"),
		output.Size(p.bytes.Load()), p.topic)
}

// run sends what read yields until the input ends, a record fails or ctx ends, and then waits for the records in
// flight. read may outlive it, because reading standard input cannot be interrupted.
func (p *producer) run(ctx context.Context, read func(sendFunc) error) error {
	waiting, giveUp := context.WithCancelCause(context.WithoutCancel(ctx))
	defer giveUp(nil)
	go func() { giveUp(p.watch(waiting)) }()
	reading, stopReading := context.WithCancelCause(waiting)
	defer context.AfterFunc(ctx, func() {
		stopReading(io.EOF)
		time.AfterFunc(interruptGrace, func() { giveUp(errors.New("interrupted")) })
	})()
	rejected, reject := context.WithCancelCause(context.Background()) // keeps the first failure of a record
	defer reject(nil)
	fail := func(err error) {
		reject(err)
		stopReading(io.EOF)
	}
	p.chunks.client, p.chunks.ctx = p.client, waiting
	go func() {
		stopReading(cmp.Or(read(func(number int64, at inputLine, r *kgo.Record) error {
			if err := p.keys.place(reading, r); err != nil {
				return err
			}
			p.makeRoom(reading, messages.Size(r))
			if reading.Err() == nil {
				p.send(number, at, r, fail)
			}
			return reading.Err()
		}), io.EOF))
	}()
	<-reading.Done()
	p.chunks.flush()
	if waiting.Err() != nil || p.client.Flush(waiting) != nil {
		return fmt.Errorf("%s may or may not be stored: %w", output.Count(int(p.sent.Load()-p.acked.Load()), "record"),
			context.Cause(waiting))
	}
	if err := cmp.Or(context.Cause(rejected), context.Cause(reading)); err != io.EOF {
		return err
	}
	if p.sent.Load() > p.acked.Load() && ctx.Err() == nil { // Flush does not wait for a record that was never buffered
		select {
		case <-rejected.Done():
		case <-waiting.Done():
		}
		return cmp.Or(context.Cause(rejected), context.Cause(waiting))
	}
	return nil
}

func (p *producer) send(number int64, at inputLine, r *kgo.Record, fail func(error)) {
	size := messages.Size(r)
	if p.limit > 0 && size > p.limit {
		message := fmt.Sprintf("the record has %d bytes, and the limit is %d", size, p.limit)
		fail(p.explain(at, kerr.MessageTooLarge, message))
		return
	}

	r.Topic = p.topic
	if r.Timestamp.IsZero() {
		r.Timestamp = time.Now()
	}
	slot, ok := p.ledger.Begin(number, r)
	if !ok {
		return
	}

	p.sent.Add(1)
	done := func(err error) {
		p.ledger.End(slot, r, outcomeOf(err))
		if err != nil {
			fail(p.explain(at, err, ""))
			return
		}
		p.bytes.Add(int64(size))
		p.acked.Add(1)
	}

	switch {
	case p.limit == 0:
		p.chunks.add(r, done)
	case p.mayBeTooLarge(r): // No later record may be stored if this one is refused.
		done(p.client.ProduceSync(context.Background(), r).FirstErr())
	default:
		p.client.Produce(context.Background(), r, func(_ *kgo.Record, err error) { done(err) })
	}
}

func (p *producer) explain(at inputLine, err error, message string) error {
	switch {
	case errors.Is(err, kerr.InvalidRecord):
		message = "the broker rejected the record's batch; a compacted topic needs keys, from --key, --key-field or " +
			"--key-separator, and one that validates schemas needs --subject"
	case errors.Is(err, kerr.PolicyViolation): // kgo drops the broker's message
		message = "a policy refuses the record; a mirror topic is read-only until 'korvet migrate --cutover'"
	case isBadPartition(err):
		err = errNoPartition
	}
	return fmt.Errorf("%s: %w", at, kafkaadmin.TopicError("produce to", p.topic, err, message))
}

// isBadPartition goes by the text, because kgo has no error value for it.
func isBadPartition(err error) bool {
	return strings.Contains(err.Error(), "invalid record partitioning choice")
}

// watch returns an error once records have waited for the timeout without any acknowledgement. An idempotent kgo client
// would retry them forever.
func (p *producer) watch(ctx context.Context) error {
	acked, since := int64(0), time.Now()
	for now := range time.Tick(100 * time.Millisecond) {
		switch n := p.acked.Load(); {
		case ctx.Err() != nil:
			return nil
		case n != acked || n == p.sent.Load():
			acked, since = n, now
			p.refusal.reset()
		case p.timeout > 0 && now.Sub(since) > p.timeout:
			return fmt.Errorf("the broker acknowledged nothing for %v%s: %w", p.timeout, p.refusal.explain(),
				context.DeadlineExceeded)
		default:
			p.refusal.stalled.Store(true)
		}
	}
	return nil
}
