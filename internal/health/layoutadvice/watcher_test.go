package layoutadvice

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// rig is a watcher whose counters and clock the test moves.
type rig struct {
	*testing.T
	watcher  Watcher
	now      time.Time
	topics   map[string]*metadata.Topic
	traffic  map[string]metrics.Traffic
	cpu      time.Duration
	cpuReads int
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	r := &rig{T: t, now: time.UnixMilli(1e12), topics: map[string]*metadata.Topic{}}
	r.watcher = Watcher{
		Store:   Store{Redis: redistest.Start(t).Client(), Namespace: "korvet"},
		Traffic: func() map[string]metrics.Traffic { return r.traffic },
		Topic:   func(name string) *metadata.Topic { return r.topics[name] },
		Brokers: func() []metadata.Node { return make([]metadata.Node, 3) },
		ShardOf: func(string, int32) string { return "busy" },
		RedisCPU: func(context.Context) (map[string]time.Duration, error) {
			r.cpuReads++
			return map[string]time.Duration{"idle": 0, "busy": r.cpu}, nil
		},
	}
	return r
}

func (r *rig) create(name string, config topicconfig.Effective) {
	r.topics[name] = &metadata.Topic{Name: name, ID: uuid.New(), Partitions: 1, Config: config}
}

// run lets three seconds pass, with the given traffic of ten seconds and share of Redis's CPU.
func (r *rig) run(cpuPercent time.Duration, traffic map[string]metrics.Traffic) {
	r.traffic = traffic
	for range 3 {
		r.now = r.now.Add(time.Second)
		r.cpu += cpuPercent * time.Second / 100
		if err := r.watcher.check(r.Context(), r.now); err != nil {
			r.Fatal(err)
		}
	}
}

func (r *rig) expect(want ...Advice) {
	r.Helper()
	got, err := r.watcher.Store.Current(r.Context(), slices.Collect(maps.Values(r.topics)), r.now)
	if err != nil || !slices.Equal(got, want) {
		r.Fatalf("got %+v, error %v; want %+v", got, err, want)
	}
}

// expectTopics checks which topics have advice.
func (r *rig) expectTopics(want ...string) {
	r.Helper()
	list, err := r.watcher.Store.Current(r.Context(), slices.Collect(maps.Values(r.topics)), r.now)

	var got []string
	for _, a := range list {
		got = append(got, a.Topic)
	}
	if err != nil || !slices.Equal(got, want) {
		r.Fatalf("got advice for %v, error %v; want %v", got, err, want)
	}
}

var smallRecords = metrics.Traffic{Batches: 1000, Records: 2_000_000, BytesIn: 200_000_000}

func TestOtherTrafficCostsRedisNothing(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"light", "small-batches", "large-records", "only-read", "__remote_log_metadata"} {
		r.create(name, topicconfig.Effective{})
	}
	r.create("batch", topicconfig.Effective{Layout: record.BatchLayout})
	r.create("compacted", topicconfig.Effective{Compact: true})
	r.run(90, map[string]metrics.Traffic{
		"light":         {Batches: 10, Records: 50_000, BytesIn: 5_000_000},
		"small-batches": {Batches: 200_000, Records: 400_000, BytesIn: 40_000_000},
		"large-records": {Batches: 1000, Records: 200_000, BytesIn: 1_000_000_000},
		"only-read":     {BytesOut: 200_000_000},
		"batch":         smallRecords, "compacted": smallRecords, "deleted": smallRecords, "__remote_log_metadata": smallRecords,
	})
	r.expect()
	if r.cpuReads > 0 {
		t.Errorf("Redis was asked %d times", r.cpuReads)
	}
}

func TestValuesOfOneKiBGetAdviceDespiteTheirFraming(t *testing.T) {
	r := newRig(t)
	r.create("events", topicconfig.Effective{})
	traffic := map[string]metrics.Traffic{"events": {Batches: 1000, Records: 800_000, BytesIn: 800_000 * (1024 + 36 + 11)}}

	r.run(90, traffic)
	r.run(90, traffic)

	r.expect(Advice{
		Topic: "events", TopicID: r.topics["events"].ID, TimeMs: r.now.UnixMilli(),
		RecordsPerSecond: 80_000, RecordsPerBatch: 800, RecordBytes: 1071, RedisCPUPercent: 90,
	})
}

func TestAdviceLastsFromABusyRedisUntilItNoLongerApplies(t *testing.T) {
	r := newRig(t)
	r.create("clicks", topicconfig.Effective{})
	clicks := r.topics["clicks"]
	r.run(30, map[string]metrics.Traffic{"clicks": smallRecords})
	r.expect()

	r.run(80, map[string]metrics.Traffic{"clicks": smallRecords})
	advice := Advice{
		Topic: "clicks", TopicID: clicks.ID, TimeMs: r.now.UnixMilli(),
		RecordsPerSecond: 200_000, RecordsPerBatch: 2000, RecordBytes: 100, RedisCPUPercent: 80,
	}
	r.run(0, nil)
	r.expect(advice)

	clicks.Config.Layout = record.BatchLayout
	r.expect()
	r.create("clicks", topicconfig.Effective{})
	r.expect()

	r.topics["clicks"].ID = clicks.ID
	r.expect(advice)
	r.now = r.now.Add(lifetime)
	r.expect()
	if err := r.watcher.Store.Put(t.Context(), nil, r.now); err != nil {
		t.Fatal(err)
	}
	if left, err := r.watcher.Store.all(t.Context()); err != nil || len(left) > 0 {
		t.Errorf("expired advice stays in Redis: %v, error %v", left, err)
	}
}

func TestATopicThatIsSpreadOverBrokersGetsAdvice(t *testing.T) {
	r := newRig(t)
	r.create("single", topicconfig.Effective{})
	r.create("spread", topicconfig.Effective{})
	r.topics["spread"].Partitions = 6

	third := metrics.Traffic{Batches: 100, Records: 40_000, BytesIn: 4_000_000}
	r.run(80, map[string]metrics.Traffic{"single": third, "spread": third})
	r.expectTopics("spread")
}

func TestOnlyTheTopicsOfABusyShardGetAdvice(t *testing.T) {
	r := newRig(t)
	r.watcher.ShardOf = func(_ string, partition int32) string { return []string{"idle", "busy"}[partition] }
	r.create("on-idle", topicconfig.Effective{})
	r.create("on-both", topicconfig.Effective{})
	r.topics["on-both"].Partitions = 2

	r.run(80, map[string]metrics.Traffic{"on-idle": smallRecords, "on-both": smallRecords})
	r.expectTopics("on-both")
}

func TestANewTopicIsNotJudgedByTheTrafficOfADeletedOne(t *testing.T) {
	r := newRig(t)
	r.create("clicks", topicconfig.Effective{})
	r.topics["clicks"].CreatedMs = r.now.UnixMilli()
	traffic := map[string]metrics.Traffic{"clicks": smallRecords}

	r.run(80, traffic)
	r.expectTopics()

	r.now = r.now.Add(minTopicAge)
	r.run(80, traffic)
	r.expectTopics("clicks")
}

func TestChoosingTheRecordLayoutDismissesAdvice(t *testing.T) {
	r := newRig(t)
	r.create("clicks", topicconfig.Effective{})
	r.run(80, map[string]metrics.Traffic{"clicks": smallRecords})
	r.expectTopics("clicks")

	r.topics["clicks"].Configs = map[string]string{"storage.layout": "record"}
	r.expectTopics()
}
