package upgrade

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

// keyedTopic is a topic of one partition, with the last value of each key. An empty one stands for a tombstone.
type keyedTopic struct {
	name   string
	change kadm.AlterConfig // makes it both compacted and tiered
	values map[string]string
	end    int64
}

// createKeyedTopics creates a compacted topic and a tiered one.
func createKeyedTopics(t *testing.T, addr string) []*keyedTopic {
	topics := []*keyedTopic{
		{name: "compacted", change: kadm.AlterConfig{Name: "remote.storage.enable", Value: new("true")}},
		{name: "tiered", change: kadm.AlterConfig{Name: "cleanup.policy", Value: new("compact")}},
	}
	for i, setting := range []string{"cleanup.policy=compact", "remote.storage.enable=true"} {
		job := &harness.Job{Seeds: []string{addr}, Topic: topics[i].name, Partitions: 1}
		job.Create(t, setting, "local.retention.ms=1", "remote.storage.iceberg.target.lag.ms=1000",
			"remote.log.delete.on.disable=true")
		topics[i].values = map[string]string{}
	}
	return topics
}

// write sets the keys in [from, to) to a value, or deletes them with nil.
func (k *keyedTopic) write(t *testing.T, addr string, from, to int, value []byte) {
	var records []*kgo.Record
	for key := from; key < to; key++ {
		records = append(records, &kgo.Record{Topic: k.name, Key: fmt.Append(nil, key), Value: value})
		k.values[fmt.Sprint(key)] = string(value)
	}
	check(t, connect(t, addr).ProduceSync(t.Context(), records...).FirstErr())
	k.end = records[len(records)-1].Offset + 1
}

func (k *keyedTopic) alter(t *testing.T, admin *kadm.Client) error {
	result := must(admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{k.change}, k.name))(t)[0]
	if result.Err != nil {
		return fmt.Errorf("%w: %s", result.Err, result.ErrMessage)
	}
	return nil
}

// verify checks that a consumer gets the last record of every key.
func (k *keyedTopic) verify(t *testing.T, addr string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	consumer, got := connect(t, addr, kgo.ConsumeTopics(k.name)), map[string]string{}
	for next := int64(0); next < k.end; {
		fetches := consumer.PollFetches(ctx)
		check(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			got[string(r.Key)], next = string(r.Value), r.Offset+1
		}
	}
	if !maps.Equal(got, k.values) {
		t.Errorf("%s has %v, want %v", k.name, got, k.values)
	}
}

// awaitLiveKeys waits until the table is compacted to n rows, and passes verification.
func (k *keyedTopic) awaitLiveKeys(t *testing.T, n int, tier string, redis *redistest.Server) {
	want := fmt.Sprintf("compacted: %d live keys", n)
	redistest.Eventually(t, want+" in "+k.name, func() bool {
		out, err := run(t, harness.Binary(t), "tables", "verify", k.name, tier, "--redis-uri", redis.URI())
		return err == nil && strings.Contains(out, want)
	})
}

// requireRefused checks that a broker takes no record, and leads no consumer beyond the records that it knew.
func (k *keyedTopic) requireRefused(t *testing.T, addr string, knownEnd int64) {
	for _, offset := range []int64{0, knownEnd} {
		got, err := probe.Broker(addr).Fetch(k.name, offset)
		if err != nil && !kerr.IsRetriable(err) || got.Next > knownEnd {
			t.Errorf("%s: a fetch at offset %d continues at %d, error %v", k.name, offset, got.Next, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	producer := connect(t, addr, kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	defer producer.Close()
	if producer.ProduceSync(ctx, &kgo.Record{Topic: k.name, Key: []byte("late")}).FirstErr() == nil {
		t.Errorf("%s: the old broker appended to a marked partition", k.name)
	}
}

// The old broker's heartbeats are so rare that it keeps running after the upgrade, with its storage worker.
func TestAPausedOldBrokerLeavesCompactedTablesAlone(t *testing.T) {
	release, tier := oldRelease(t, harness.Format2), "--korvet.storage.remote.path=file://"+t.TempDir()
	old := harness.Start(t, harness.Options{Own: true, Binary: release, Args: []string{
		tier, fastTicks, "--korvet.broker.id=7", "--korvet.broker.heartbeat-interval=10m",
		"--korvet.broker.stale-after=20m", "--korvet.storage.worker.lease-duration=3s",
	}})
	topics := createKeyedTopics(t, old.Addr)
	for _, k := range topics {
		k.write(t, old.Addr, 0, 100, []byte("first"))
	}
	awaitCold(t, kadm.NewClient(connect(t, old.Addr)), 100, "tiered")
	old.Pause()
	redistest.Eventually(t, "the upgrade succeeds", func() bool {
		time.Sleep(250 * time.Millisecond)
		_, err := run(t, harness.Binary(t), "upgrade", "--redis-uri", old.Redis.URI())
		return err == nil
	})

	b := harness.Start(t, harness.Options{Own: true, Redis: old.Redis, Args: []string{tier, noWorker}})
	worker := harness.Start(t, harness.Options{Own: true, Redis: old.Redis, Args: []string{
		tier, fastTicks, "--korvet.broker.enabled=false",
	}})
	admin := kadm.NewClient(connect(t, b.Addr))
	for _, k := range topics {
		check(t, k.alter(t, admin))
		k.write(t, b.Addr, 0, 10, nil)
		k.write(t, b.Addr, 10, 20, []byte("second"))
	}
	awaitCold(t, admin, 120, "compacted", "tiered")
	for _, k := range topics {
		k.awaitLiveKeys(t, 90, tier, old.Redis) // so the partition is marked
	}
	worker.Stop()
	for _, k := range topics { // these tombstones are only in Redis
		k.write(t, b.Addr, 20, 30, nil)
		k.write(t, b.Addr, 30, 40, []byte("third"))
	}
	b.Stop() // frees the partitions for the old broker

	old.Resume()
	for _, k := range topics {
		k.requireRefused(t, old.Addr, 100)
	}
	// An unknown topic id makes it reload the topics. To it, a compacted topic is not tiered, so the table must go.
	lookup := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: [16]byte{1}}}}
	must(lookup.RequestWith(t.Context(), connect(t, old.Addr).SeedBrokers()[0]))(t)
	attempt := regexp.MustCompile(`cannot delete a topic's remote data.* topic=tiered .*compacted-tier`)
	redistest.Eventually(t, "the old worker to stop at the mark", func() bool { return attempt.MatchString(old.Logs()) })
	for _, k := range topics {
		k.requireRefused(t, old.Addr, 100)
	}
	old.Kill9()

	b.Restart()
	worker.Restart()
	awaitCold(t, admin, 140, "compacted", "tiered")
	for _, k := range topics {
		k.verify(t, b.Addr)
		k.awaitLiveKeys(t, 80, tier, old.Redis)
	}
}
