package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/rawredis"
)

// backgroundRate is the records per second sent to each of the two background topics, whether or not the worker is
// busy.
const backgroundRate = 1000

// workerLoad holds the topic settings that keep the worker idle or busy: for the measured topic, a compacted one and a
// trimmed one.
type workerLoad struct {
	name                          string
	measured, keyed, trimmedTopic []string
}

var (
	idleWorker = workerLoad{
		"quiet", []string{"segment.bytes", "-1", "retention.ms", "-1"}, []string{"segment.bytes", "-1", "retention.ms",
			"-1"}, []string{"segment.bytes", "-1", "retention.ms", "-1"},
	}
	busyWorker = workerLoad{
		"busy", []string{"segment.bytes", "4194304", "retention.bytes", "16777216"},
		[]string{"cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.01"},
		[]string{"segment.bytes", "-1", "retention.bytes", "1048576"},
	}
)

// storedCapacity measures the broker's records per second while the storage worker is idle.
func (m *measurement) storedCapacity(ctx context.Context) (perSecond float64, err error) {
	err = m.withStored(ctx, func(topic string) error {
		result, err := m.client(ctx, "capacity", m.storageSpec("produce", topic, m.StorageVolume/storageSize/5))
		perSecond = result.ProducedPerSecond
		return err
	}, "segment.bytes", "-1")
	return perSecond, err
}

// latencyWithWorker measures acknowledgement latency at a fraction of the broker's capacity: once while the storage
// worker is idle, and once while it seals and drops 4 MiB segments, trims a stream and compacts a log.
func (m *measurement) latencyWithWorker(ctx context.Context, round int) error {
	capacity, err := m.storedCapacity(ctx)
	if err != nil {
		return err
	}
	p99 := map[string]float64{}
	for _, work := range rotated([]workerLoad{idleWorker, busyWorker}, round) {
		result, err := m.paceWithBackground(ctx, work, capacityFraction*capacity)
		if err != nil {
			return err
		}
		m.add("storage."+work.name+".ack.p50", result.Acknowledged.P50)
		m.add("storage."+work.name+".ack.p99", result.Acknowledged.P99)
		p99[work.name] = result.Acknowledged.P99
	}
	m.add("storage.p99.ratio", p99["busy"]/p99["quiet"])
	return nil
}

// paceWithBackground produces to one topic at rate, and to two background topics at a low rate.
func (m *measurement) paceWithBackground(
	ctx context.Context, work workerLoad, rate float64,
) (result load.Result, err error) {
	before, err := m.readWorkerCounters(ctx)
	if err != nil {
		return result, err
	}
	seconds := m.StorageFor.Seconds() + 1
	err = m.withStored(ctx, func(topic string) error {
		return m.withStored(ctx, func(keyed string) error {
			return m.withStored(ctx, func(trimmedTopic string) error {
				old := m.storageSpec("produce", keyed, m.StorageVolume/storageSize/10)
				old.RecordSize, old.Keys = compactedSize, 10_000
				if _, err := m.client(ctx, "fill the background topic, "+work.name, old); err != nil {
					return err
				}
				if err := m.slowlog(ctx); err != nil {
					return err
				}
				spec := m.pacedSpec(rate)
				spec.Topic = topic
				background := m.storageSpec("produce", keyed, int(backgroundRate*seconds))
				background.Rate, background.Keys = backgroundRate, 10_000
				trimmed := background
				trimmed.Topic = trimmedTopic
				errs := make(chan error, 2)
				for _, one := range []load.Spec{background, trimmed} {
					go func() { _, err := load.Run(ctx, one); errs <- err }()
				}
				var err error
				result, err = m.paceWithCost(ctx, work, spec)
				return errors.Join(err, <-errs, <-errs)
			}, work.trimmedTopic...)
		}, work.keyed...)
	}, work.measured...)
	if err != nil || work.name != busyWorker.name {
		return result, err
	}
	after, err := m.readWorkerCounters(ctx)
	for i, name := range workerCounters {
		m.add("storage.worked."+name.short, after[i]-before[i])
		if err == nil && after[i] == before[i] {
			m.note("storage: the worker counted no %s, so the p99 ratio covers less work than intended", name.metric)
		}
	}
	if err != nil {
		return result, err
	}
	return result, m.addSlowest(ctx)
}

// paceWithCost runs the measured producer, and records the servers' CPU for each GB that it sent.
func (m *measurement) paceWithCost(ctx context.Context, work workerLoad, spec load.Spec) (load.Result, error) {
	cost, err := watch(m.processes())
	if err != nil {
		return load.Result{}, err
	}
	result, err := m.client(ctx, fmt.Sprintf("%.0f records/s, worker %s", spec.Rate, work.name), spec)
	var total float64
	err = errors.Join(err, cost.stop(func(_ string, cpu float64, _ int64) { total += cpu }))
	m.add("storage."+work.name+".cpu", total*1e9/float64(spec.Records*spec.RecordSize))
	return result, err
}

// workerCounters are the metrics that prove that the worker was busy.
var workerCounters = []struct{ short, metric string }{
	{"dropped", "korvet_storage_worker_segments_dropped_total"}, {
		"trimmed", "korvet_storage_worker_records_trimmed_total",
	},
	{"compacted", "korvet_storage_compaction_removed_records_total"},
}

func (m *measurement) readWorkerCounters(ctx context.Context) ([]float64, error) {
	values := make([]float64, len(workerCounters))
	for i, c := range workerCounters {
		var err error
		if values[i], err = m.counter(ctx, c.metric); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// slowlog resets Redis's slow log and makes it record commands that take more than a millisecond.
func (m *measurement) slowlog(ctx context.Context) error {
	redis, err := rawredis.Dial(ctx, m.broker().Redis.Address())
	if err != nil {
		return err
	}
	defer redis.Close()
	for _, words := range [][]string{
		{"CONFIG", "SET", "slowlog-log-slower-than", "1000"}, {"CONFIG", "SET", "slowlog-max-len", "100000"},
		{"SLOWLOG", "RESET"},
	} {
		if _, err := redis.Do(words...); err != nil {
			return err
		}
	}
	return nil
}

// slowest runs inside Redis, because SLOWLOG's reply is too deeply nested for rawredis. It excludes appends, whose size
// is the producer's choice.
const slowest = `local most, over = 0, 0
for _, e in ipairs(redis.call('SLOWLOG', 'GET', 100000)) do
  local name = string.upper(e[4][1])
  if name ~= 'XADD' and name ~= 'SLOWLOG' then
    most = math.max(most, e[3])
    if e[3] > 5000 then over = over + 1 end
  end
end
return most .. ' ' .. over`

func (m *measurement) addSlowest(ctx context.Context) error {
	redis, err := rawredis.Dial(ctx, m.broker().Redis.Address())
	if err != nil {
		return err
	}
	defer redis.Close()
	text, err := redis.Text("EVAL", slowest, "0")
	if err != nil {
		return fmt.Errorf("read SLOWLOG: %w", err)
	}
	most, over, _ := strings.Cut(text, " ")
	for name, value := range map[string]string{"storage.slowest": most, "storage.over": over} {
		n, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return fmt.Errorf("read SLOWLOG: %q", text)
		}
		if name == "storage.slowest" {
			n /= 1000 // us
		}
		m.add(name, n)
	}
	return nil
}

// storageMetrics lists what the storage measure records.
func storageMetrics() []metric {
	return []metric{
		{"storage.quiet.ack.p50", "storage: acknowledgement p50 at 30 % of capacity, worker idle", milliseconds, false},
		{"storage.busy.ack.p50", "storage: acknowledgement p50 at 30 % of capacity, worker busy", milliseconds, false},
		{"storage.quiet.ack.p99", "storage: acknowledgement p99 at 30 % of capacity, worker idle", milliseconds, false},
		{"storage.busy.ack.p99", "storage: acknowledgement p99 at 30 % of capacity, worker busy", milliseconds, false},
		{"storage.p99.ratio", "storage: p99 with the worker busy, of that with it idle", count, false},
		{"storage.quiet.cpu", "storage: CPU of broker and Redis per GB, worker idle", seconds, false},
		{"storage.busy.cpu", "storage: CPU of broker and Redis per GB, worker busy", seconds, false},
		{"storage.slowest", "storage: longest command of Redis but XADD meanwhile", milliseconds, false},
		{"storage.over", "storage: commands of Redis but XADD above 5 ms meanwhile", count, false},
		{"storage.worked.dropped", "storage: segments dropped meanwhile", count, true},
		{"storage.worked.trimmed", "storage: records trimmed meanwhile", count, true},
		{"storage.worked.compacted", "storage: records removed by compaction meanwhile", count, true},
		{"storage.read.one", "storage: read from one stream", perSecond, false},
		{"storage.read.16m", "storage: read over segments of 16 MiB", perSecond, false},
		{"storage.read.1m", "storage: read over segments of 1 MiB", perSecond, false},
		{"storage.read.16m.ratio", "storage: read over segments of 16 MiB, of one stream's rate", count, false},
		{"storage.read.1m.ratio", "storage: read over segments of 1 MiB, of one stream's rate", count, false},
		{"storage.json.produce.none", "storage: produce 1 KiB of JSON, plain", perSecond, false},
		{"storage.json.produce.zstd", "storage: produce 1 KiB of JSON, zstd with a dictionary", perSecond, false},
		{
			"storage.json.produce.ratio", "storage: produce JSON with zstd and dictionary, of the plain rate", count,
			false,
		},
		{"storage.json.catchup.none", "storage: catch-up consume of 1 KiB of JSON, plain", perSecond, false},
		{
			"storage.json.catchup.zstd", "storage: catch-up consume of 1 KiB of JSON, zstd with a dictionary",
			perSecond, false,
		},
		{
			"storage.json.catchup.ratio", "storage: catch-up of JSON with zstd and dictionary, of the plain rate",
			count, false,
		},
		{"storage.compaction.rate", "storage: compaction, records of the log by a pass's time", perSecond, false},
	}
}
