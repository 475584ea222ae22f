package load

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/checker"
)

// Config describes a load.
type Config struct {
	Brokers     []string
	Topic       string // created with Partitions and TopicConfig
	Partitions  int
	TopicConfig map[string]*string
	Idempotent  int // number of producers of each kind
	Plain       int
	Librdkafka  *Librdkafka // if set, adds its default producer
	Consumers   int
	Rate        int // records a second of each producer
	Acks        kgo.Acks
	Seed        uint64
	Timeout     time.Duration // of a produce request; 0 means 10 s
	Interval    time.Duration // see ProducerConfig
	Keys        int           // see ProducerConfig
	Options     []kgo.Opt     // of the producers and consumers
}

// Load is a set of running producers and consumers on one topic.
type Load struct {
	cfg       Config
	producers []*Producer
	consumers []*Consumer
}

// Start creates the topic and starts the consumers and producers.
func Start(ctx context.Context, cfg Config) (*Load, error) {
	if cfg.Timeout == 0 {
		cfg.Timeout = 10 * time.Second
	}
	if err := createTopic(ctx, cfg); err != nil {
		return nil, err
	}
	l := &Load{cfg: cfg}
	for i := range cfg.Consumers {
		c, err := StartConsumer("consumer-"+strconv.Itoa(i), cfg.Brokers, cfg.Topic, cfg.Partitions, cfg.Options...)
		if err != nil {
			l.Abort()
			return nil, err
		}
		l.consumers = append(l.consumers, c)
	}

	libraries := make([]*Librdkafka, cfg.Idempotent+cfg.Plain) // nil stands for franz-go
	if cfg.Librdkafka != nil {
		libraries = append(libraries, cfg.Librdkafka)
	}
	for i, library := range libraries {
		p, err := StartProducer(ProducerConfig{
			Brokers: cfg.Brokers, Topic: cfg.Topic, Partitions: cfg.Partitions, ID: int32(i),
			Idempotent: i < cfg.Idempotent || library != nil && library.Idempotent,
			Rate:       cfg.Rate, Acks: cfg.Acks, Seed: cfg.Seed, Timeout: cfg.Timeout, Interval: cfg.Interval,
			Keys: cfg.Keys, Options: cfg.Options, Librdkafka: library,
		})
		if err != nil {
			l.Abort()
			return nil, err
		}
		l.producers = append(l.producers, p)
	}
	return l, nil
}

func createTopic(ctx context.Context, cfg Config) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(cfg.Brokers...))
	if err != nil {
		return fmt.Errorf("create client: %w", err)
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(ctx, int32(cfg.Partitions), 1, cfg.TopicConfig, cfg.Topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("create topic %s: %w", cfg.Topic, err)
	}
	return nil
}

// Abort stops all clients without waiting for outcomes.
func (l *Load) Abort() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for _, p := range l.producers {
		p.Stop(ctx)
	}
	for _, c := range l.consumers {
		c.Stop()
	}
}

// Acked returns each producer's number of acknowledged records.
func (l *Load) Acked() []int {
	acked := make([]int, len(l.producers))
	for i, p := range l.producers {
		acked[i] = p.Acked()
	}
	return acked
}

// AwaitProgress waits until each producer has had n more records acknowledged.
func (l *Load) AwaitProgress(ctx context.Context, n int) error {
	before := l.Acked()
	for i, p := range l.producers {
		for p.Acked() < before[i]+n {
			select {
			case <-ctx.Done():
				return fmt.Errorf("await %d more acknowledgements for producer %d, which had %d and has %d: %w",
					n, i, before[i], p.Acked(), ctx.Err())
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	return nil
}

// Result is the history of a finished load.
type Result struct {
	Run checker.Run
	// Errors counts the errors that clients received, keyed by "client: error".
	Errors map[string]int
}

// Finish stops the producers, waits for outstanding outcomes, lets the consumers reach the log end and reads the log
// once more. On error, the Result holds the history collected so far.
func (l *Load) Finish(ctx context.Context) (Result, error) {
	res := Result{Errors: map[string]int{}}
	for _, p := range l.producers {
		history, errs := p.Stop(ctx)
		res.Run.Producers = append(res.Run.Producers, history)
		res.count(fmt.Sprintf("producer %d", history.ID), errs)
	}
	ends, err := Ends(ctx, l.cfg.Brokers, l.cfg.Topic)
	for _, c := range l.consumers {
		if err == nil {
			err = c.AwaitEnds(ctx, ends)
		}
		views, errs := c.Stop()
		res.Run.Views = append(res.Run.Views, views...)
		res.count(c.name, errs)
	}
	if err != nil {
		return res, err
	}
	res.Run.Final, err = ReadAll(ctx, l.cfg.Brokers, l.cfg.Topic)
	return res, err
}

func (r *Result) count(who string, errs map[string]int) {
	for text, n := range errs {
		r.Errors[who+": "+text] += n
	}
}
