package production

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	compactPolicy = "cleanup.policy=compact"
	tierEnabled   = "remote.storage.enable=true"
)

func TestCompactedTopicsSurviveTheLossOfARedisCluster(t *testing.T) {
	c := startChangelog(t, harness.Profile{Brokers: 2, Topology: harness.Cluster, Replicas: harness.NoReplicas})
	c.create("record", "storage.layout=record", compactPolicy, tierEnabled, shortLag)
	c.create("batch", "storage.layout=batch", compactPolicy+",delete", tierEnabled, shortLag)
	c.create("shared", "storage.layout=shared", compactPolicy, tierEnabled, shortLag)
	plain, transactional := c.client(), c.transactional("first")
	c.apply(c.send(plain, c.changes(600)))
	c.awaitCopied()
	c.begin(transactional)(kgo.TryAbort)
	c.begin(transactional)(kgo.TryCommit)
	c.awaitCopied() // an open transaction holds back the whole segment in which it begins

	// An open transaction supersedes nothing, and holds back the records after it.
	end := c.begin(transactional)
	heldBack := c.send(plain, c.changes(100))
	c.checkTables()
	c.checkConsumers()
	end(kgo.TryCommit)
	c.apply(heldBack)
	c.begin(transactional)(kgo.TryAbort)
	c.apply(c.send(plain, c.changes(20)))
	c.awaitCopied()
	c.begin(transactional) // is lost with Redis
	c.checkTables()

	c.LoseRedis()
	c.AwaitHalted()
	c.Recover()
	c.AwaitReady()
	if n := c.checkConsumers(); n > 0 {
		t.Errorf("consumers got %d superseded values from the tables", n)
	}

	// New records supersede the recovered rows.
	c.begin(c.transactional("second"))(kgo.TryCommit)
	c.apply(c.send(c.client(), c.changes(100)))
	c.checkTables()
	c.checkConsumers()
}

func TestACompactedTopicIsTieredWhileInUse(t *testing.T) {
	c := startChangelog(t, harness.Profile{Brokers: 2})
	const topic = "state"
	c.create(topic, compactPolicy)
	plain, transactional := c.client(), c.transactional("writer")
	// This consumer fetches the first records before the change, and continues after they have left Redis.
	early := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	c.apply(c.send(plain, c.changes(3000)))
	c.await(func() error {
		if early.BufferedFetchRecords() == 0 {
			return errors.New("the consumer has fetched nothing")
		}
		return nil
	})
	c.begin(transactional)(kgo.TryAbort)
	oldEnd := c.needed(topic)[0]
	end := c.begin(transactional)

	lag, lagMs, _ := strings.Cut(shortLag, "=")
	changes := []kadm.AlterConfig{{Name: "remote.storage.enable", Value: new("true")}, {Name: lag, Value: &lagMs}}
	responses, err := c.admin.AlterTopicConfigs(c.ctx, changes, topic)
	c.must(nil, err)
	c.must(nil, responses[0].Err)
	c.apply(c.send(plain, c.changes(100)))
	end(kgo.TryCommit)
	c.await(func() error { // until a tick has removed the old stream
		c.apply(c.send(plain, c.changes(2)))
		time.Sleep(time.Second)
		starts, err := c.admin.ListLocalLogStartOffsets(c.ctx, topic)
		if start := starts[topic][0].Offset; err != nil || start < oldEnd {
			return fmt.Errorf("the local log starts at %d, want %d; error %v", start, oldEnd, err)
		}
		return nil
	})
	c.checkTables()
	c.checkConsumer(early, topic)
	c.checkConsumers()
}

func TestLiveKeysAndDeadRowsAreReported(t *testing.T) {
	c := startChangelog(t, harness.Profile{Args: []string{"--korvet.storage.remote.iceberg.merge.enabled=false"}})
	const topic = "state"
	c.create(topic, compactPolicy, tierEnabled, shortLag)
	producer := c.client()
	write := func(from, to int, value []byte) {
		var records []*kgo.Record
		for key := from; key < to; key++ {
			records = append(records, keyedRecord(topic, key, value))
		}
		c.apply(c.send(producer, records))
	}
	write(0, 1000, []byte("first"))
	c.awaitCopied()
	write(0, 30, []byte("second"))
	write(30, 40, nil)
	c.awaitCopied()

	want := keyCounts{LiveKeys: 990, DeadRows: 50, Tombstones: 10} // a tombstone is a dead row too
	if got := c.describe(topic); got != want {
		t.Errorf("tables describe: %+v, want %+v", got, want)
	}
	b := c.Brokers[0]
	var detail struct {
		Table struct{ Compaction keyCounts }
	}
	_, body := b.Get("/api/v1/tables/" + topic)
	if err := json.Unmarshal([]byte(body), &detail); err != nil || detail.Table.Compaction != want {
		t.Errorf("the console's API: error %v, want %+v in %s", err, want, body)
	}
	if _, page := b.Get("/tables/" + topic); !strings.Contains(page, "<dt>Copied keys</dt><dd>990</dd>") ||
		!strings.Contains(page, "<dt>Dead rows</dt><dd>50</dd>") {
		t.Errorf("the console's page: %s", page)
	}
	c.await(func() error { // a tick measures the table
		gauge := func(name string) int { return int(b.Metric("korvet_storage_remote_" + name)) }
		got := keyCounts{gauge("live_keys"), gauge("dead_rows"), gauge("tombstones"), gauge("dirty_offsets")}
		if got != want {
			return fmt.Errorf("metrics: %+v, want %+v", got, want)
		}
		return nil
	})
	if bytes := b.Metric("korvet_storage_compaction_index_bytes"); bytes < 4*1000 {
		t.Errorf("the index of 1,000 keys has %v bytes", bytes)
	}
}
