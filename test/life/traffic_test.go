package life

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// roundInterval paces the traffic. A round spends it inside its transaction, so that actions meet an open one.
const roundInterval = 400 * time.Millisecond

// traffic writes to all topics in rounds. A round has an idempotent producer's records, and a transaction around them.
// While it flows, only its goroutine uses the fields, and it does not touch the model.
type traffic struct {
	seeds    []string
	random   *rand.Rand
	mayAbort bool // a transaction may fail

	plain, transactional *kgo.Client
	sent                 int64
	transactions         int
	failures             int
	acknowledged         []delivery

	stop chan struct{} // nil while it is paused
	done chan error
}

type delivery struct {
	topic     string
	partition int32
	record
}

// resume starts the traffic, unless it flows.
func (w *world) resume() { w.resumeOn(w.model.topics()) }

// resumeWithout lets the traffic flow to all topics but one. It must be paused.
func (w *world) resumeWithout(left *topic) {
	w.resumeOn(slices.DeleteFunc(w.model.topics(), func(t *topic) bool { return t.name == left.name }))
}

func (w *world) resumeOn(topics []*topic) {
	f := w.traffic
	if f.stop != nil {
		return
	}

	var targets []*topic
	for _, t := range topics {
		targets = append(targets, t.clone())
	}
	f.stop = make(chan struct{})
	f.done = make(chan error, 1)
	go func() { f.done <- f.flow(w.t.Context(), targets) }()
}

// pause ends the traffic after one more round, and adds its records to the model.
func (w *world) pause() {
	w.t.Helper()
	f := w.traffic
	if f.stop == nil {
		return
	}

	close(f.stop)
	err := <-f.done
	f.stop = nil
	must(w.t, err)

	// Each producer's records must have the order in which they were sent, and the two producers take turns.
	slices.SortFunc(f.acknowledged, func(a, b delivery) int { return cmp.Compare(a.n, b.n) })
	for _, d := range f.acknowledged {
		if err := w.model[d.topic].partitions[d.partition].add(d.record); err != nil {
			w.t.Fatalf("%s-%d: %v", d.topic, d.partition, err)
		}
	}
	f.acknowledged = nil
}

func (f *traffic) flow(ctx context.Context, topics []*topic) error {
	for {
		select {
		case <-f.stop:
			return f.round(ctx, topics)
		default:
		}

		if err := f.round(ctx, topics); err != nil {
			return err
		}
	}
}

func (f *traffic) round(ctx context.Context, topics []*topic) error {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()

	if err := f.transactional.BeginTransaction(); err != nil {
		return fmt.Errorf("begin a transaction: %w", err)
	}
	f.transactions++
	inside := f.drawTransaction(topics)
	failure := send(ctx, f.transactional, inside)

	outside := f.draw(topics, 0)
	if err := send(ctx, f.plain, outside); err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	f.acknowledged = append(f.acknowledged, outside...)

	select {
	case <-f.stop:
	case <-time.After(roundInterval):
	}

	commit := failure == nil && f.random.IntN(4) > 0
	if failure == nil {
		failure = f.transactional.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	}
	if commit {
		for _, d := range inside {
			d.doubtful = failure != nil
			f.acknowledged = append(f.acknowledged, d)
		}
	}

	if failure == nil {
		return nil
	}
	if !f.mayAbort {
		return fmt.Errorf("transaction %d: %w", f.transactions, failure)
	}
	f.failures++
	return f.replaceTransactional(ctx)
}

// drawTransaction returns at least one record. A client tells no broker of an empty transaction, so the abort that a
// restart of Redis demands would fall to a later one, in a step that allows none.
func (f *traffic) drawTransaction(topics []*topic) (deliveries []delivery) {
	for len(deliveries) == 0 {
		deliveries = f.draw(topics, f.transactions)
	}
	return deliveries
}

// draw returns a few new records for each topic.
func (f *traffic) draw(topics []*topic, transaction int) (deliveries []delivery) {
	for _, t := range topics {
		for range f.random.IntN(4) {
			d := f.newDelivery(t, pick(f.random, t.customers...))
			d.transaction = transaction
			d.tombstone = f.random.IntN(8) == 0
			deliveries = append(deliveries, d)
		}
	}
	return deliveries
}

func (f *traffic) newDelivery(t *topic, customer string) delivery {
	f.sent++
	partition := crc32.ChecksumIEEE([]byte(customer)) % uint32(len(t.partitions))
	return delivery{topic: t.name, partition: int32(partition), record: record{n: f.sent, customer: customer, sent: time.Now()}}
}

// sendOne writes a record while the traffic is paused. The next pause adds it to the model.
func (f *traffic) sendOne(ctx context.Context, t *topic, customer string) error {
	deliveries := []delivery{f.newDelivery(t, customer)}
	err := send(ctx, f.plain, deliveries)
	f.acknowledged = append(f.acknowledged, deliveries...)
	return err
}

// send writes records, and gives them the offsets that the brokers acknowledge.
func send(ctx context.Context, client *kgo.Client, deliveries []delivery) error {
	var records []*kgo.Record
	for _, d := range deliveries {
		records = append(records, &kgo.Record{
			Topic: d.topic, Partition: d.partition, Key: []byte(d.key()), Value: d.value(), Timestamp: time.UnixMilli(d.timestamp()),
		})
	}

	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	for i, r := range records {
		deliveries[i].offset = r.Offset
	}
	return nil
}

func newClient(seeds []string, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options,
		kgo.SeedBrokers(seeds...), kgo.Dialer(harness.DialRetriably), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RequestRetries(10_000), kgo.RetryTimeout(patience), kgo.RequestTimeoutOverhead(time.Minute),
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
	)...)
}

// replaceTransactional starts the transactional producer again, which ends a transaction that was left open.
func (f *traffic) replaceTransactional(ctx context.Context) (err error) {
	if f.transactional != nil {
		f.transactional.Close()
	}
	f.transactional, err = newClient(f.seeds, kgo.TransactionalID("life"), kgo.TransactionTimeout(15*time.Minute))
	if err != nil {
		return err
	}

	_, _, err = f.transactional.ProducerID(ctx)
	return err
}

// restartProducers replaces the producers, as applications must after a restore or a topic's re-creation.
func (f *traffic) restartProducers(ctx context.Context) (err error) {
	if f.plain != nil {
		f.plain.Close()
	}
	f.plain, err = newClient(f.seeds, kgo.StopProducerOnDataLossDetected())
	return errors.Join(err, f.replaceTransactional(ctx))
}

// close ends the traffic. The test's context has been canceled by then.
func (f *traffic) close() {
	if f.stop != nil {
		f.plain.Close() // an idempotent producer does not give up a record that is in flight
		close(f.stop)
		<-f.done
	}
	f.plain.Close()
	f.transactional.Close()
}
