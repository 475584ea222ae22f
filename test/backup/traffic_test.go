package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	group           = "progress"
	transactionalID = "traffic"
	keys            = 7
	aborted         = -1 // the number in the records of transactions that do not commit
)

var leavesRedis = []string{"remote.storage.enable=true", "remote.storage.iceberg.target.lag.ms=1000", "local.retention.ms=0"}

// topics has the settings of each kind of topic.
var topics = map[string][]string{
	"plain":     nil,
	"tiered":    append(leavesRedis, "remote.storage.iceberg.value.format=json"),
	"batches":   append(leavesRedis, "storage.layout=batch"),
	"shared":    {"remote.storage.enable=true", "storage.layout=shared"},
	"compacted": append(leavesRedis, "cleanup.policy=compact"),
	"expiring":  append(leavesRedis, "retention.ms=2000"),
}

// traffic commits numbered transactions. Each has a record in every topic, and sets a group's offset to their count.
type traffic struct {
	site      *site
	topics    []string
	client    *kgo.Client
	committed atomic.Int64
}

func (s *site) kafka(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.broker.Addr))...)
	must(s, err)
	s.Cleanup(client.Close)
	return client
}

// newTraffic creates "plain" and the named topics, or without names all.
func (s *site) newTraffic(names ...string) *traffic {
	if len(names) == 0 {
		names = slices.Collect(maps.Keys(topics))
	}
	names = slices.Compact(slices.Sorted(slices.Values(append(names, "plain"))))

	for _, name := range names {
		args := []string{"topics", "create", name, "--partitions", "1"}
		for _, setting := range topics[name] {
			args = append(args, "--config", setting)
		}
		s.client(args...)
	}
	return s.connectTraffic(names)
}

func (s *site) connectTraffic(names []string) *traffic {
	return &traffic{site: s, topics: names, client: s.kafka(kgo.TransactionalID(transactionalID))}
}

// begin leaves a transaction open.
func (tr *traffic) begin(ctx context.Context, n int64) error {
	if err := tr.client.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, topic := range tr.topics {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, n%keys), Value: fmt.Appendf(nil, `{"n":%d}`, n)})
	}
	if err := tr.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return tr.commitOffset(ctx, n+1)
}

func (tr *traffic) commitOffset(ctx context.Context, offset int64) error {
	id, epoch, err := tr.client.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Group: group}
	if _, err := add.RequestWith(ctx, tr.client); err != nil {
		return err
	}

	described, err := kadm.NewClient(tr.client).ListTopics(ctx, "plain")
	if err != nil {
		return err
	}
	partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}
	commit := kmsg.TxnOffsetCommitRequest{
		TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Group: group, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "plain", TopicID: described["plain"].ID, Partitions: partitions}},
	}
	response, err := commit.RequestWith(ctx, tr.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

// step commits the next transaction, and now and then aborts one before it.
func (tr *traffic) step(ctx context.Context) error {
	n := tr.committed.Load()
	if n%5 == 1 {
		if err := errors.Join(tr.begin(ctx, aborted), tr.client.EndTransaction(ctx, kgo.TryAbort)); err != nil {
			return err
		}
	}

	if err := tr.begin(ctx, n); err != nil {
		return err
	}
	if err := tr.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	tr.committed.Add(1)
	return nil
}

// send commits some transactions, and returns how many there are now.
func (tr *traffic) send(count int) int64 {
	tr.site.Helper()
	for range count {
		must(tr.site, tr.step(tr.site.Context()))
	}
	return tr.committed.Load()
}

// flow commits transactions until stop is called. None may fail.
func (tr *traffic) flow() (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		for !stopped.Load() {
			if err := tr.step(ctx); err != nil {
				tr.site.Errorf("a transaction has failed: %v", err)
				return
			}
		}
	})

	stop = func() {
		stopped.Store(true)
		running.Wait()
	}
	tr.site.Cleanup(stop)
	return stop
}

// awaitCopy waits until the records that some topics have now have left Redis.
func (s *site) awaitCopy(names ...string) {
	s.Helper()
	admin := kadm.NewClient(s.kafka())
	ends, err := admin.ListCommittedOffsets(s.Context(), names...)
	must(s, err)

	eventually(s, func() error {
		local, err := admin.ListLocalLogStartOffsets(s.Context(), names...)
		for _, name := range names {
			if local[name][0].Offset < max(1, ends[name][0].Offset) {
				return fmt.Errorf("redis has %s from %d of %d: %v", name, local[name][0].Offset, ends[name][0].Offset, err)
			}
		}
		return nil
	})
}

// expectAt checks a copy of the traffic's site. It must have whole transactions from the first on, each once, and between
// two numbers of them. The result has added one more there.
func (tr *traffic) expectAt(s *site, least, most int64) *traffic {
	s.Helper()
	continued := s.connectTraffic(tr.topics)
	_, _, err := continued.client.ProducerID(s.Context()) // This ends an open transaction.
	must(s, err)
	offsets, err := kadm.NewClient(continued.client).FetchOffsets(kadm.RequireStable(s.Context()), group)
	must(s, errors.Join(err, offsets.Error()))

	count := offsets["plain"][0].At
	if count < least || count > most {
		s.Fatalf("the group's offset shows %d transactions, want %d to %d", count, least, most)
	}
	continued.committed.Store(count)
	continued.send(1)

	var want []int64
	for n := range count + 1 {
		want = append(want, n)
	}
	for _, topic := range tr.topics {
		s.expectRecords(topic, want)
	}
	return continued
}

func (s *site) expectRecords(topic string, want []int64) {
	s.Helper()
	got := s.read(topic, want[len(want)-1])
	switch topic {
	case "compacted":
		want = want[max(0, len(want)-keys):]
		got = got[max(0, len(got)-keys):]
	case "expiring": // The reader may also skip records.
		want = slices.Compact(slices.Sorted(slices.Values(got)))
	}

	if !slices.Equal(got, want) || slices.Contains(got, aborted) {
		s.Fatalf("%s has %v, want %v", topic, got, want)
	}
	if topic != "plain" {
		s.run("tables", "verify", topic)
	}
}

// read returns the numbers in a topic's committed records, once the marker of the last transaction is there.
func (s *site) read(topic string, last int64) (numbers []int64) {
	s.Helper()
	eventually(s, func() error {
		numbers = nil
		out := s.client("consume", topic, "--from-beginning", "--exit-at-end")
		for line := range strings.Lines(out) {
			var value struct{ N int64 }
			must(s, json.Unmarshal([]byte(line), &value))
			numbers = append(numbers, value.N)
		}

		if topic != "expiring" && !slices.Contains(numbers, last) {
			return fmt.Errorf("%s has %v, and lacks %d", topic, numbers, last)
		}
		return nil
	})
	return numbers
}
