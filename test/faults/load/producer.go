package load

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/checker"
)

// ProducerConfig describes one producer.
type ProducerConfig struct {
	Options    []kgo.Opt   // override the producer's own
	Librdkafka *Librdkafka // if set, its default producer sends the records
	Brokers    []string
	Topic      string
	Partitions int
	ID         int32
	// Idempotent producers retry forever. Others keep one request in flight and retry for plainDeliveryTimeout, after
	// which the outcome is unknown.
	Idempotent bool
	Rate       int // records a second
	Acks       kgo.Acks
	Seed       uint64
	Timeout    time.Duration // of a produce request
	Interval   time.Duration // between bursts of records; 0 means 5 ms
	Keys       int           // if not 0, every record has a value and one of this many keys of its partition
}

// plainDeliveryTimeout is how long a non-idempotent record is retried before its outcome counts as unknown.
const plainDeliveryTimeout = 5 * time.Second

// maxBuffered limits the number of records that await an outcome.
const maxBuffered = 500

// Producer sends until it is stopped and remembers every record's outcome.
type Producer struct {
	cfg    ProducerConfig
	client sender
	slots  chan struct{}
	stop   chan struct{}
	done   chan struct{}
	once   sync.Once // stop is closed once

	mu      sync.Mutex
	history []checker.Sent
	acked   int
	errors  map[string]int
}

// sender is the part of kgo.Client that a Producer uses.
type sender interface {
	Produce(context.Context, *kgo.Record, func(*kgo.Record, error))
	Flush(context.Context) error
	Close()
}

func newSender(cfg ProducerConfig) (sender, error) {
	if cfg.Librdkafka != nil {
		return cfg.Librdkafka.newSender(cfg)
	}

	opts := []kgo.Opt{
		kgo.SeedBrokers(cfg.Brokers...), kgo.AlwaysRetryEOF(),
		kgo.ClientID(fmt.Sprintf("load-producer-%d", cfg.ID)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequiredAcks(cfg.Acks),
		kgo.ProduceRequestTimeout(cfg.Timeout),
		kgo.ProducerBatchCompression(codec(cfg.ID)),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.UnknownTopicRetries(-1),
	}
	if cfg.Idempotent {
		// A permanently rejected sequence number is a broker bug: stop instead of hiding it behind a new epoch.
		opts = append(opts, kgo.StopProducerOnDataLossDetected())
	} else {
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1),
			kgo.RecordDeliveryTimeout(plainDeliveryTimeout))
	}
	return kgo.NewClient(append(opts, cfg.Options...)...)
}

// StartProducer begins to send.
func StartProducer(cfg ProducerConfig) (*Producer, error) {
	client, err := newSender(cfg)
	if err != nil {
		return nil, fmt.Errorf("create producer %d: %w", cfg.ID, err)
	}
	p := &Producer{
		cfg: cfg, client: client, errors: map[string]int{},
		slots: make(chan struct{}, maxBuffered), stop: make(chan struct{}), done: make(chan struct{}),
	}
	go p.run()
	return p, nil
}

func codec(id int32) kgo.CompressionCodec {
	codecs := []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.Lz4Compression(), kgo.SnappyCompression(), kgo.ZstdCompression(),
		kgo.GzipCompression(),
	}
	return codecs[int(id)%len(codecs)]
}

func (p *Producer) run() {
	defer close(p.done)
	rnd := rand.New(rand.NewPCG(p.cfg.Seed, uint64(p.cfg.ID)))
	tick := cmp.Or(p.cfg.Interval, 5*time.Millisecond)
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	due := 0.0
	for seq := int64(0); ; {
		select {
		case <-p.stop:
			return
		case <-ticker.C:
		}
		for due += float64(p.cfg.Rate) * tick.Seconds(); due >= 1; due-- {
			select {
			case <-p.stop:
				return
			case p.slots <- struct{}{}:
			}
			p.send(seq, rnd)
			seq++
		}
	}
}

func (p *Producer) send(seq int64, rnd *rand.Rand) {
	r := newRecord(checker.ID{Producer: p.cfg.ID, Seq: seq}, time.Now(), rnd)
	r.Topic, r.Partition = p.cfg.Topic, int32(rnd.IntN(p.cfg.Partitions))
	key := ""
	if p.cfg.Keys > 0 {
		if r.Value == nil {
			r.Value = r.Key
		}
		key = fmt.Sprint("key-", r.Partition, "-", rnd.IntN(p.cfg.Keys))
		r.Key = []byte(key)
	}
	p.mu.Lock()
	p.history = append(p.history, checker.Sent{Partition: r.Partition, Seq: seq, Key: key, Digest: digest(r)})
	p.mu.Unlock()
	p.client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
		p.recordOutcome(seq, r.Offset, err)
		<-p.slots
	})
}

func (p *Producer) recordOutcome(seq, offset int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.errors[err.Error()]++
		return
	}
	p.acked++
	p.history[seq].Outcome, p.history[seq].Offset = checker.Acked, offset
}

// Acked returns the number of records acknowledged so far.
func (p *Producer) Acked() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acked
}

// Stop stops sending and waits for outstanding outcomes until ctx ends; the rest stay unknown. It returns the history
// and the number of records that failed with each error.
func (p *Producer) Stop(ctx context.Context) (checker.Producer, map[string]int) {
	p.once.Do(func() { close(p.stop) })
	<-p.done
	if err := p.client.Flush(ctx); err != nil {
		p.mu.Lock()
		p.errors["flush: "+err.Error()]++
		p.mu.Unlock()
	}
	p.client.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	return checker.Producer{ID: p.cfg.ID, Idempotent: p.cfg.Idempotent, Sent: p.history}, p.errors
}
