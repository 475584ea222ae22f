package readers_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// readsLiveTables makes engines query live tables, on topics of its own.
func (w *world) readsLiveTables(t *testing.T, all []*engine) {
	all = slices.DeleteFunc(slices.Clone(all), func(e *engine) bool { return e.name == "datafusion" })
	t.Run("while producing", func(t *testing.T) { w.readsWhileProducing(t, all) })
	t.Run("latest rows", func(t *testing.T) { w.readsLatestRows(t, all) })
}

// createLive creates a tiered topic of JSON that has the default target lag.
func (w *world) createLive(t *testing.T, name, policy string) {
	configs := map[string]*string{
		"remote.storage.enable": new("true"), "remote.storage.iceberg.value.format": new("json"), "cleanup.policy": &policy,
		"remote.storage.iceberg.column.prefix": new(""),
	}
	must(w.admin.CreateTopic(t.Context(), partitions, 1, configs, name))(t)
}

// setCopying makes the worker copy a topic every second, or not for an hour.
func (w *world) setCopying(t *testing.T, topic string, on bool) {
	ms := map[bool]string{true: "1000", false: "3600000"}[on]
	change := []kadm.AlterConfig{{Name: "remote.storage.iceberg.target.lag.ms", Value: &ms}, {Name: "segment.ms", Value: &ms}}
	responses := must(w.admin.AlterTopicConfigs(t.Context(), change, topic))(t)
	if err := responses[0].Err; err != nil {
		t.Fatal(err)
	}
}

// awaitCopiedTo waits until a table has reached some offsets.
func (w *world) awaitCopiedTo(t *testing.T, table string, ends map[int32]int64) {
	eventually(t, func() error {
		s, err := w.loadStateOf(table)
		for p, end := range ends {
			if err == nil && s.ends[p] < end {
				err = fmt.Errorf("%s is copied up to %v, want %v", table, s.ends, ends)
			}
		}
		return err
	})
}

func (w *world) stableOffsets(t *testing.T, topic string) map[int32]int64 {
	listed := must(w.admin.ListCommittedOffsets(t.Context(), topic))(t)
	if err := listed.Error(); err != nil {
		t.Fatal(err)
	}
	offsets := map[int32]int64{}
	listed.Each(func(o kadm.ListedOffset) { offsets[o.Partition] = o.Offset })
	return offsets
}

// traffic writes plain records, committed transactions and aborted ones to a topic.
type traffic struct {
	topic                string
	plain, transactional *kgo.Client
	sent                 int
	committed            []*kgo.Record
}

// send writes a record to each partition.
func (f *traffic) send(ctx context.Context, client *kgo.Client) ([]*kgo.Record, error) {
	var records []*kgo.Record
	for p := range int32(partitions) {
		f.sent++
		records = append(records, &kgo.Record{
			Topic: f.topic, Partition: p, Value: fmt.Appendf(nil, `{"n":%d}`, f.sent),
			Headers: []kgo.RecordHeader{{Key: "n", Value: []byte(strconv.Itoa(f.sent))}},
		})
	}
	return records, client.ProduceSync(ctx, records...).FirstErr()
}

// transact runs a transaction with plain records in its middle, and calls during while it is open.
func (f *traffic) transact(ctx context.Context, commit bool, during func()) error {
	if err := f.transactional.BeginTransaction(); err != nil {
		return err
	}
	undecided, err := f.send(ctx, f.transactional)
	if err != nil {
		return err
	}
	plain, err := f.send(ctx, f.plain)
	if err != nil {
		return err
	}
	f.committed = append(f.committed, plain...)
	during()
	if commit {
		f.committed = append(f.committed, undecided...)
	}
	return f.transactional.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

// sighting is what an engine read, and how far consumers could read before.
type sighting struct {
	when   string
	stable map[int32]int64
	summary
}

func (s *sighting) check(committed []*kgo.Record) error {
	due := func(r *kgo.Record) bool {
		seen := s.Partitions[fmt.Sprint(r.Partition)]
		return r.Offset < s.stable[r.Partition] || seen != nil && r.Offset <= seen[1]
	}
	want := slices.DeleteFunc(slices.Clone(committed), func(r *kgo.Record) bool { return !due(r) })
	if d := s.differs(summarize(want)); d != "" {
		return fmt.Errorf("%s: %s", s.when, d)
	}
	return nil
}

func (w *world) readsWhileProducing(t *testing.T, all []*engine) {
	const topic = "traffic"
	w.createLive(t, topic, "delete")
	f := &traffic{topic: topic, plain: w.client}
	f.transactional = must(kgo.NewClient(kgo.SeedBrokers(w.broker.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.TransactionalID("traffic"), kgo.TransactionTimeout(waitTimeout)))(t)
	defer f.transactional.Close()
	var sightings []sighting
	readAll := func(when string) {
		for _, e := range all {
			stable := w.stableOffsets(t, topic)
			a := e.do(t, "read", object{"table": "korvet_live." + topic, "snapshot": nil})
			sightings = append(sightings, sighting{e.name + ", " + when, stable, a.summary})
		}
	}
	readAll("before the first record")
	f.committed = must(f.send(t.Context(), f.plain))(t)
	readAll("before the first copy")

	running, stop := context.WithCancel(t.Context())
	var producer sync.WaitGroup
	var failure error
	producer.Go(func() {
		pause := func() { wait.Sleep(running, 50*time.Millisecond) }
		for i := 0; running.Err() == nil && failure == nil; i++ {
			failure = f.transact(t.Context(), i%3 != 0, pause)
		}
	})
	defer producer.Wait()
	defer stop()
	w.setCopying(t, topic, true)
	for range liveRounds() {
		w.awaitCopiedTo(t, topic, w.stableOffsets(t, topic))
		readAll("during copies")
	}
	w.setCopying(t, topic, false)
	stop()
	producer.Wait()
	failure = errors.Join(failure, f.transact(t.Context(), false, func() {}), f.transact(t.Context(), true, func() {}),
		f.transact(t.Context(), false, func() { readAll("with an open transaction") }))
	if failure != nil {
		t.Fatal(failure)
	}
	for _, s := range sightings {
		if err := s.check(f.committed); err != nil {
			t.Error(err)
		}
	}
}

func liveRounds() int {
	if long() {
		return 3
	}
	return 1
}

// readsLatestRows checks the typed columns of a compacted topic after each change.
func (w *world) readsLatestRows(t *testing.T, all []*engine) {
	const topic = "stock"
	w.createLive(t, topic, "compact")
	rows := map[int]object{}
	put := func(id int, row object) {
		r := &kgo.Record{Topic: topic, Partition: int32(id % partitions), Key: []byte(strconv.Itoa(id))}
		delete(rows, id)
		if row != nil {
			row["id"] = id
			rows[id], r.Value = row, must(json.Marshal(row))(t)
		}
		must(w.client.ProduceSync(t.Context(), r).First())(t)
	}
	compare := func(when string) {
		for _, e := range all {
			if err := compareRows(t, e, "korvet_live."+topic, slices.Collect(maps.Values(rows))); err != nil {
				t.Errorf("%s: %v", when, err)
			}
		}
	}
	for id := range 9 {
		put(id, object{"count": 10 + id})
	}
	put(1, object{"count": 0})
	put(2, nil)
	compare("before the first copy")
	w.setCopying(t, topic, true)
	w.awaitCopiedTo(t, topic, w.stableOffsets(t, topic))
	w.setCopying(t, topic, false)
	put(3, object{"count": 1, "shelf": "B"})
	put(4, nil)
	put(2, object{"count": 7})
	compare("after changes of copied rows, and a new field")
}

// refusesLiveStatements tries to change the table of readsLatestRows, and to read its past. The engines must be able to
// write to the store, or that refuses first.
func refusesLiveStatements(t *testing.T, all []*engine) {
	const live = "korvet.korvet_live.stock"
	statements := map[string]map[string]string{
		"duckdb": {"DELETE FROM " + live + " WHERE id = 2": "read-only"},
		"spark": {
			"DELETE FROM " + live + " WHERE id = 2":            "read-only",
			"INSERT INTO " + live + " TABLE " + live:           "read-only",
			"SELECT * FROM " + live + " TIMESTAMP AS OF now()": "Cannot find a snapshot",
		},
		"trino": {
			"DELETE FROM " + live + " WHERE id = 2":                                        "read-only",
			"SELECT * FROM " + live + " FOR TIMESTAMP AS OF (now() - INTERVAL '1' SECOND)": "No version history",
		},
	}
	for _, e := range all {
		for statement, why := range statements[e.name] {
			if err := e.run(statement); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: %s returned %v, want %q", e.name, statement, err, why)
			}
		}
	}
}
