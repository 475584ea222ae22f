package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/operations/backup/topicrestore"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func (s *site) restoreTopic(location, topic string, args ...string) (restored topicrestore.Result) {
	s.Helper()
	out := s.run(append([]string{"backup", "restore", location, "--json", "--topic", topic}, args...)...)
	must(s, json.Unmarshal([]byte(out), &restored))
	return restored
}

// numbered appends the records {"n":from} up to {"n":to-1} to a partition.
func (s *site) numbered(topic string, partition int32, from, to int) {
	s.Helper()
	var records []*kgo.Record
	for n := from; n < to; n++ {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: partition, Key: fmt.Append(nil, n), Value: fmt.Appendf(nil, `{"n":%d}`, n),
			Headers: []kgo.RecordHeader{{Key: "origin", Value: []byte("test")}},
		})
	}
	client := s.kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(s, client.ProduceSync(s.Context(), records...).FirstErr())
}

// dump describes a topic's committed records without its name, in the order of their partitions and offsets.
func (s *site) dump(topic string) (records []string) {
	s.Helper()
	for line := range strings.Lines(s.client("consume", topic, "--from-beginning", "--exit-at-end", "--json")) {
		var r struct {
			Partition, Offset              int64
			Timestamp, Key, Value, Headers json.RawMessage
		}
		must(s, json.Unmarshal([]byte(line), &r))
		records = append(records, fmt.Sprintf("%d %06d %s %s %s %s", r.Partition, r.Offset, r.Timestamp, r.Key, r.Value, r.Headers))
	}
	slices.Sort(records)
	return records
}

func (s *site) expectDump(topic string, want []string) {
	s.Helper()
	if got := s.dump(topic); !slices.Equal(got, want) || len(want) == 0 {
		s.Fatalf("%s has\n%s\nwant\n%s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (s *site) commit(group, topic string, offset int64) {
	s.Helper()
	offsets := kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: 0, Metadata: "note"}}}
	must(s, kadm.NewClient(s.kafka()).CommitAllOffsets(s.Context(), group, offsets))
}

func (s *site) expectCommit(group, topic string, want int64) {
	s.Helper()
	offsets, err := kadm.NewClient(s.kafka()).FetchOffsets(s.Context(), group)
	must(s, err)
	if got, found := offsets.Lookup(topic, 0); !found || got.At != want {
		s.Fatalf("group %s has the commit %+v in %s, want %d", group, got, topic, want)
	}
}

// poll returns the next records of a consumer.
func (s *site) poll(client *kgo.Client) []*kgo.Record {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	for {
		fetches := client.PollFetches(ctx)
		if records := fetches.Records(); len(records) > 0 {
			return records
		}
		must(s, ctx.Err()) // Other errors pass once the topic exists.
	}
}

func TestEveryKindOfTopicReturnsToItsRunningCluster(t *testing.T) {
	s := newSite(t, quick...).start()
	traffic := s.newTraffic("tiered", "batches", "shared", "compacted")
	traffic.send(10)
	s.awaitCopy("tiered", "batches", "compacted")

	stop := traffic.flow()
	location := t.TempDir()
	before := traffic.committed.Load()
	s.backUp(location)
	stop()
	after := traffic.send(3)

	original := map[string][]string{}
	for _, topic := range traffic.topics {
		original[topic] = s.dump(topic)
		s.expectFailure("exists", "backup", "restore", location, "--topic", topic)
		s.client("topics", "delete", topic)
		if got := s.restoreTopic(location, topic).Table; got != topic && topic != "plain" {
			t.Errorf("the table of %s is named %q", topic, got)
		}

		restored := s.dump(topic)
		if topic != "compacted" && !slices.Equal(restored, original[topic][:len(restored)]) {
			t.Errorf("%s has %q, want the beginning of %q", topic, restored, original[topic])
		}
	}

	traffic.expectAt(s, before, after-3)
	s.awaitCopy("tiered", "batches", "compacted")
	s.expectFailure("has no topic missing", "backup", "restore", location, "--topic", "missing")

	// The restored topics can be backed up and recovered like any others.
	count := traffic.expectAt(s, before+1, after-2).committed.Load()
	s.backUp(location)
	traffic.expectAt(newSite(t).restore(location).start(), count, count)
	s.broker.ExpectNoRestore()
	if strings.Contains(s.broker.Logs(), "no table of topic") {
		t.Error("a consumer has found a topic without its table")
	}
}

func TestATopicReturnsBesideItsOriginalWithDefaultSettings(t *testing.T) {
	s := newSite(t).start()
	s.client("topics", "create", "orders", "--partitions", "3", "--table", "json", "--config", "storage.compression.type=zstd",
		"--config", "remote.storage.iceberg.retention.ms=-1", "--config", "max.message.bytes=2000000")
	s.client("topics", "create", "events", "--config", "storage.layout=shared", "--config", "message.timestamp.type=LogAppendTime")
	s.numbered("orders", 0, 0, 3000)
	s.numbered("orders", 2, 0, 5)
	s.numbered("events", 0, 0, 20)
	_, err := kadm.NewClient(s.kafka()).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 40}}})
	must(t, err)
	s.commit("billing", "orders", 70)
	s.commit("late", "orders", 10)

	orders, events := s.dump("orders"), s.dump("events")
	location := t.TempDir()
	s.backUp(location)
	s.numbered("orders", 0, 3000, 3010)
	s.commit("billing", "orders", 3005)

	restored := s.restoreTopic(location, "orders", "--as", "orders.old", "--topic-config", "retention.ms=30d")
	want := []topicrestore.Log{{Partition: 0, Start: 40, End: 3000}, {Partition: 1}, {Partition: 2, End: 5}}
	if !slices.Equal(restored.Logs, want) || !slices.Equal(restored.Groups, []string{"billing", "late"}) {
		t.Errorf("the result is %+v", restored)
	}
	s.expectDump("orders.old", orders)
	s.expectCommit("billing", "orders.old", 70)
	s.expectCommit("late", "orders.old", 40)
	s.expectCommit("billing", "orders", 3005)
	if got := len(s.dump("orders")); got != len(orders)+10 {
		t.Errorf("the original has %d records, want %d", got, len(orders)+10)
	}
	s.expectSettings("orders.old", map[string]string{
		"max.message.bytes": "2000000", "retention.ms": "2592000000", "storage.compression.type": "zstd",
		"remote.storage.iceberg.value.format": "json", "remote.storage.iceberg.retention.ms": "-1",
	})

	s.restoreTopic(location, "events", "--as", "events.old")
	s.expectDump("events.old", events)

	// Either copy can go without the other's files.
	s.client("topics", "delete", "orders")
	s.client("topics", "alter", "orders.old", "--config", "remote.storage.iceberg.target.lag.ms=1000", "--config", "local.retention.ms=1")
	s.awaitCopy("orders.old")
	s.expectDump("orders.old", orders)
	s.run("tables", "verify", "orders.old")
}

func (s *site) expectSettings(topic string, want map[string]string) {
	s.Helper()
	described, err := kadm.NewClient(s.kafka()).DescribeTopicConfigs(s.Context(), topic)
	must(s, err)

	got := map[string]string{}
	for _, c := range described[0].Configs {
		got[c.Key] = c.MaybeValue()
	}
	for name, value := range want {
		if got[name] != value {
			s.Errorf("%s has %s=%s, want %s", topic, name, got[name], value)
		}
	}
}

func TestATableThatOutlivesItsLogReturnsWithItsHistory(t *testing.T) {
	s := newSite(t, quick...).start()
	s.client("topics", "create", "orders", "--table", "json", "--config", "remote.storage.iceberg.retention.ms=-1",
		"--config", "remote.storage.iceberg.target.lag.ms=1000", "--config", "retention.ms=1000")
	s.numbered("orders", 0, 0, 100)
	eventually(t, func() error { return s.checkStart("orders", 100) })
	s.client("topics", "alter", "orders", "--config", "retention.ms=7d")
	s.numbered("orders", 0, 100, 150)

	records := s.dump("orders")
	location := t.TempDir()
	s.backUp(location)
	s.client("topics", "delete", "orders")
	s.restoreTopic(location, "orders")

	s.client("topics", "alter", "orders", "--config", "local.retention.ms=1")
	s.awaitCopy("orders")
	s.expectDump("orders", records)
	must(t, s.checkStart("orders", 100))
	s.run("tables", "verify", "orders")

	var tables []struct{ Rows int }
	must(t, json.Unmarshal([]byte(s.run("tables", "describe", "orders", "--json")), &tables))
	if got := tables[0].Rows; got != 150 {
		t.Errorf("the table has %d rows, want 150", got)
	}
}

func (s *site) checkStart(topic string, want int64) error {
	starts, err := kadm.NewClient(s.kafka()).ListStartOffsets(s.Context(), topic)
	if got := starts[topic][0].Offset; got != want || err != nil {
		return fmt.Errorf("%s starts at %d, want %d: %v", topic, got, want, err)
	}
	return nil
}

func TestRunningGroupsContinueAtTheirCommits(t *testing.T) {
	s := newSite(t, "--korvet.broker.auto-create-topics-enable=false").start()
	for _, topic := range []string{"orders", "payments"} {
		s.client("topics", "create", topic)
		s.numbered(topic, 0, 0, 50)
	}
	s.commit("billing", "orders", 30)
	_, err := kadm.NewClient(s.kafka()).AlterShareGroupOffsets(t.Context(), "queue", kadm.Offsets{"orders": {0: {At: 45}}})
	must(t, err)

	location := t.TempDir()
	s.backUp(location)
	s.client("topics", "delete", "orders")

	// Without a commit, this member would start at the end of the topic.
	s.commit("billing", "payments", 0)
	member := s.kafka(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("payments", "orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.MetadataMinAge(10*time.Millisecond), kgo.MetadataMaxAge(100*time.Millisecond))
	s.poll(member)
	s.restoreTopic(location, "orders")

	var orders []*kgo.Record
	for len(orders) == 0 {
		orders = slices.DeleteFunc(s.poll(member), func(r *kgo.Record) bool { return r.Topic != "orders" })
	}
	if orders[0].Offset != 30 {
		t.Errorf("the group continues at %d, want 30", orders[0].Offset)
	}
	if got := s.poll(s.kafka(kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders")))[0].Offset; got != 45 {
		t.Errorf("the share group continues at %d, want 45", got)
	}
}

func TestATransactionWithoutMarkersEndsAsItsCoordinatorDecided(t *testing.T) {
	s := newSite(t).start()
	traffic := s.newTraffic("plain")
	traffic.send(1)
	must(t, traffic.begin(t.Context(), 1))
	s.numbered("plain", 0, 100, 101)
	undecided, decided := t.TempDir(), t.TempDir()
	s.backUp(undecided)

	// The coordinator does not read its state again, so it writes no marker.
	s.redis("EVAL", `local text = redis.call('HGET', KEYS[1], 'state')
		local marker = '"marker":{"commit":true,' .. text:match('"producer":%b{}') .. ',' .. text:match('"serial":%d+') .. '}'
		return redis.call('HSET', KEYS[1], 'state', (text:gsub('"phase":"Ongoing"', '"phase":"PrepareCommit",' .. marker)))`,
		"1", "korvet:broker:{txn}:id:"+transactionalID)
	s.backUp(decided)

	s.restoreTopic(undecided, "plain", "--as", "aborted")
	if got := s.read("aborted", 100); !slices.Equal(got, []int64{0, 100}) {
		t.Errorf("without a decision, the topic has %v", got)
	}
	s.expectCommit(group, "aborted", 1)

	s.restoreTopic(decided, "plain", "--as", "committed")
	if got := s.read("committed", 100); !slices.Equal(got, []int64{0, 1, 100}) {
		t.Errorf("with a decision, the topic has %v", got)
	}
	s.expectCommit(group, "committed", 2)
}

func TestATopicKeepsTheDefaultsThatItReliedOn(t *testing.T) {
	s := newSite(t, "--korvet.topics[0].name=audit*", "--korvet.topics[0].retention-time=-1").start()
	s.client("topics", "create", "audit")
	location := t.TempDir()
	s.backUp(location)

	s.restoreTopic(location, "audit", "--as", "old")
	s.expectSettings("old", map[string]string{"retention.ms": "-1"})
}

func TestATopicIsRestoredIntoOtherKindsOfClusters(t *testing.T) {
	original, traffic := filledSite(t)
	must(t, traffic.begin(t.Context(), aborted))
	original.numbered("tiered", 0, 10, 20)
	location := t.TempDir()
	original.backUp(location)
	must(t, traffic.client.EndTransaction(t.Context(), kgo.TryAbort))
	original.read("tiered", 19)

	store := newBucket(t)
	targets := map[string]func(*testing.T) *site{
		"three members": func(t *testing.T) *site {
			cluster := harness.StartPeers(t, 3, append(store.tier("members"), quick...)...)
			return memberSite(t, cluster, cluster.Machines[(cluster.Primary().ID+1)%3], store.tier("members"))
		},
		"a Redis Cluster": func(t *testing.T) *site {
			shards := redistest.StartShards(t, redistest.Spec{Shards: 3})
			return ownRedisSite(t, shards.Primaries()[0], append(shards.Settings(), store.tier("shards")...)...)
		},
		"two servers and another namespace": func(t *testing.T) *site {
			redis := redistest.Start(t)
			return ownRedisSite(t, redis, append(store.tier("two"), "--korvet.namespace=other",
				"--korvet.redis.uri="+redis.URI(), "--korvet.storage.local.redis.uri="+redistest.Start(t).URI())...)
		},
	}
	for name, start := range targets {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			for _, topic := range traffic.topics {
				s.restoreTopic(location, topic)
				s.expectDump(topic, original.dump(topic))
			}
			s.expectCommit(group, "plain", 10)

			s.numbered("tiered", 0, 20, 21)
			s.awaitCopy("tiered")
			s.run("tables", "verify", "tiered")
			if got := s.read("tiered", 20); len(got) != 21 {
				t.Errorf("the table has %v", got)
			}
		})
	}
}
