package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// numberHeader holds a record's number in the ledger.
	numberHeader = "demo-number"
	// pollInterval is how often the cluster's demo checks what it waits for.
	pollInterval = 100 * time.Millisecond
)

// traffic is an idempotent producer with acks=all and a consumer, which note their records in a ledger.
type traffic struct {
	ledger
	producer, consumer *kgo.Client
	sent               atomic.Int64
}

// newTraffic opens the clients, which connect when they are used.
func newTraffic(seeds []string) (*traffic, error) {
	open := func(more ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(append(more, kgo.SeedBrokers(seeds...), kgo.ClientID("korvet-demo"),
			// By default the client would take up to five seconds longer than the cluster to recover.
			kgo.MetadataMinAge(250*time.Millisecond),
			kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }))...)
	}
	producer, err := open(kgo.UnknownTopicRetries(-1))
	if err != nil {
		return nil, fmt.Errorf("open the producer: %w", err)
	}
	consumer, err := open(kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(time.Second))
	if err != nil {
		producer.Close()
		return nil, fmt.Errorf("open the consumer: %w", err)
	}
	return &traffic{producer: producer, consumer: consumer}, nil
}

func (t *traffic) close() {
	t.producer.Close()
	t.consumer.Close()
}

// createTopic creates a topic with a partition for each machine to lead. It waits for a broker that can do so.
func (t *traffic) createTopic(ctx context.Context, partitions int, layout string) error {
	settings := map[string]*string{layoutSetting: &layout, remoteSetting: new("true"), formatSetting: new("auto")}
	for {
		response, err := kadm.NewClient(t.producer).CreateTopic(ctx, int32(partitions), -1, settings, Topic)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		if response.Err != nil && !kerr.IsRetriable(response.Err) {
			return fmt.Errorf("create topic %s: %w %s", Topic, response.Err, response.ErrMessage)
		}
		if !wait.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

// produce sends events until ctx ends, or until limit were sent and acknowledged. It passes refusals to fail.
func (t *traffic) produce(ctx context.Context, rate float64, limit int64, fail func(error)) {
	shop := NewShop(rand.New(rand.NewPCG(rand.Uint64(), 0)))
	began := time.Now()
	for number := int64(0); limit == 0 || number < limit; number++ {
		if !pace(ctx, rate, number, time.Since(began)) || ctx.Err() != nil {
			return
		}
		now := time.Now()
		e := shop.Next(now)
		header := kgo.RecordHeader{Key: numberHeader, Value: strconv.AppendInt(nil, number, 10)}
		record := &kgo.Record{Topic: Topic, Key: []byte(e.Key), Value: e.Value, Headers: []kgo.RecordHeader{header}}
		t.sent.Add(1)
		t.producer.Produce(ctx, record, func(_ *kgo.Record, err error) {
			switch {
			case err == nil:
				t.noteAcknowledged(number, time.Since(now))
			case ctx.Err() == nil:
				fail(fmt.Errorf("produce a record: %w", err))
			}
		})
	}
	_ = t.producer.Flush(ctx) // it fails only when ctx ends
}

// consume reads the topic from its start until ctx ends. It skips the records that a viewer adds.
func (t *traffic) consume(ctx context.Context) {
	t.consumer.AddConsumeTopics(Topic)
	for ctx.Err() == nil {
		t.consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { // the client retries after errors
			if len(r.Headers) == 0 || r.Headers[0].Key != numberHeader {
				return
			}
			number, err := strconv.ParseInt(string(r.Headers[0].Value), 10, 64)
			if err == nil && number >= 0 && number < t.sent.Load() {
				t.noteRead(number)
			}
		})
	}
}

// awaitRead waits until every acknowledged record was read, or none has been for patience. It returns the last tally.
func (t *traffic) awaitRead(patience time.Duration) Tally {
	tally := t.tally()
	for progressed := time.Now(); tally.Read < tally.Acknowledged && time.Since(progressed) < patience; {
		time.Sleep(pollInterval)
		before := tally
		tally = t.tally()
		if tally.Read > before.Read {
			progressed = time.Now()
		}
	}
	return tally
}
