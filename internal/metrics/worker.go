package metrics

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// worker measures the storage worker of this process.
type worker struct {
	up, full                        prometheus.Gauge
	tickSeconds                     prometheus.Histogram
	failures                        *prometheus.CounterVec
	sealed, dropped, trimmed, freed prometheus.Counter
	evicted, throttled              prometheus.Counter
	overflows                       prometheus.Counter
	catchUpRate                     prometheus.Gauge
	localBytes                      *prometheus.GaugeVec
	share                           *shareCollector
	maxTopics                       int
}

func newWorker(m *Metrics, maxTopics int) worker {
	w := worker{
		up: m.gauge("korvet_storage_worker_up",
			"1 while this process holds buckets of topics as a storage worker and its last tick succeeded.",
		).WithLabelValues(),
		failures: m.counter("korvet_storage_worker_failures_total",
			"Failed storage worker operations, which are retried; operation is tick, look (reading partition status), "+
				"partition, untier or dictionaries.", "operation"),
		sealed: m.counter("korvet_storage_worker_segments_sealed_total",
			"Open segments that the storage worker sealed, excluding those sealed by partition leaders.",
		).WithLabelValues(),
		dropped: m.counter("korvet_storage_worker_segments_dropped_total",
			"Sealed segments that were dropped from Redis.").WithLabelValues(),
		evicted: m.counter("korvet_storage_worker_segments_evicted_total",
			"Copied segments that were dropped from Redis ahead of local retention, because of memory pressure.",
		).WithLabelValues(),
		overflows: m.counter("korvet_storage_overflows_total",
			"Topics that this process tiered because Redis ran short of memory.").WithLabelValues(),
		catchUpRate: m.gauge("korvet_broker_catch_up_limit_bytes_per_second",
			"The rate to which a replicated cluster's writes are limited so that a member catches up; 0 for no limit.",
		).WithLabelValues(),
		throttled: m.counter("korvet_broker_produce_throttled_seconds_total",
			"Time that batches waited because Redis was close to its maxmemory, its disk almost full, or a member catching up.",
		).WithLabelValues(),
		trimmed: m.counter("korvet_storage_worker_records_trimmed_total",
			"Records trimmed from streams, excluding dropped segments.").WithLabelValues(),
		freed: m.counter("korvet_storage_worker_bytes_freed_total",
			"Redis memory freed by dropping segments and trimming streams.").WithLabelValues(),
		full: m.gauge("korvet_storage_worker_redis_full",
			"1 while Redis is full and this worker's topics have nothing to free.").WithLabelValues(),
		localBytes: m.gauge("korvet_storage_local_bytes",
			"Redis memory used by a topic's records. Reported by the topic's storage worker.", "topic"),
		share:     newShareCollector(m, maxTopics),
		maxTopics: maxTopics,
	}
	w.tickSeconds = m.histogram("korvet_storage_worker_tick_seconds", "Duration of a storage worker tick.",
		seconds).WithLabelValues().(prometheus.Histogram)
	return w
}

// WorkerLeads records whether this process holds a worker lease and its last tick succeeded. If not, it clears the
// gauges that only a storage worker reports.
func (m *Metrics) WorkerLeads(leads bool) {
	m.worker.up.Set(number(leads))
	if !leads {
		m.worker.localBytes.Reset()
		m.remote.bytes.Reset()
		m.remote.lagOffsets.Reset()
		m.archive.reset()
		m.upkeep.reset()
		m.worker.full.Set(0)
	}
}

// WorkerTicked records a tick's duration.
func (m *Metrics) WorkerTicked(took time.Duration) { observe(m.worker.tickSeconds, took) }

// WorkerFailed counts a failed operation, which will be retried.
func (m *Metrics) WorkerFailed(operation string) { m.worker.failures.WithLabelValues(operation).Inc() }

// SegmentSealed counts a segment sealed by the worker.
func (m *Metrics) SegmentSealed() { m.worker.sealed.Inc() }

// SegmentDropped counts a sealed segment dropped from Redis.
func (m *Metrics) SegmentDropped() { m.worker.dropped.Inc() }

// SegmentEvicted counts a segment that was dropped because of memory pressure.
func (m *Metrics) SegmentEvicted() { m.worker.evicted.Inc() }

// TopicOverflowed counts a topic that was tiered because of memory pressure.
func (m *Metrics) TopicOverflowed() { m.worker.overflows.Inc() }

// ProduceThrottled adds the time that a batch waited for memory in Redis.
func (m *Metrics) ProduceThrottled(delay time.Duration) { m.worker.throttled.Add(delay.Seconds()) }

// CatchUpRate sets the limit on writes while a member catches up, or 0.
func (m *Metrics) CatchUpRate(bytesPerSecond float64) { m.worker.catchUpRate.Set(bytesPerSecond) }

// RecordsTrimmed counts records trimmed from the head of a stream.
func (m *Metrics) RecordsTrimmed(records int64) { m.worker.trimmed.Add(float64(records)) }

// BytesFreed counts Redis memory freed by the worker.
func (m *Metrics) BytesFreed(bytes int64) { m.worker.freed.Add(float64(bytes)) }

// RedisFull records whether Redis is full and retention cannot free any memory.
func (m *Metrics) RedisFull(full bool) { m.worker.full.Set(number(full)) }

// LocalBytes records each topic's size in Redis. Topics beyond MaxTopics share one series.
func (m *Metrics) LocalBytes(byTopic map[string]int64) {
	m.worker.localBytes.Reset()
	for i, topic := range slices.Sorted(maps.Keys(byTopic)) {
		label := topic
		if i >= m.worker.maxTopics {
			label = OtherTopics
		}
		m.worker.localBytes.WithLabelValues(label).Add(float64(byTopic[topic]))
	}
}
