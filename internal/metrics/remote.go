package metrics

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// remote measures this process's use of the remote tier.
type remote struct {
	bytes                  *prometheus.GaugeVec
	lagOffsets             *prometheus.GaugeVec
	requestSeconds         *prometheus.HistogramVec
	requestBytes, failures *prometheus.CounterVec
	reads                  *prometheus.CounterVec
	readBytes              prometheus.Counter
	indexBytes, waiting    prometheus.Gauge
	catalogSeconds         *prometheus.HistogramVec
	events                 *prometheus.CounterVec
	eventsWaiting          prometheus.Gauge
	maxTopics              int
}

func newRemote(m *Metrics, maxTopics int) remote {
	r := remote{
		bytes: m.gauge("korvet_storage_remote_bytes",
			"Size of the data files in a topic's table. Reported by the topic's storage worker.", "topic"),
		lagOffsets: m.gauge("korvet_storage_archive_lag_offsets",
			"Offsets of a topic that are not yet in its table, including open segments. Reported by the topic's "+
				"storage worker.", "topic"),
		requestSeconds: m.histogram("korvet_storage_remote_request_seconds",
			"Duration of an object store request; operation is read, write, list, size or delete, and result is ok "+
				"or error. Not found and already exists count as ok.", seconds, "operation", "result"),
		requestBytes: m.counter("korvet_storage_remote_request_bytes_total",
			"Bytes read from or written to the object store.", "operation"),
		failures: m.counter("korvet_storage_remote_failures_total",
			"Requests to the object store that failed; error_type is denied, full, short, timeout, canceled or failed.",
			"operation", "error_type"),
		reads: m.counter("korvet_storage_remote_reads_total",
			"Partition reads from the remote tier; result is ok or error.", "result"),
		readBytes: m.counter("korvet_storage_remote_read_bytes_total",
			"Bytes of record batches read from the remote tier.").WithLabelValues(),
		indexBytes: m.gauge("korvet_storage_remote_index_cache_bytes",
			"Size of the cached data file indexes, limited by remote.log.index.file.cache.total.size.bytes.",
		).WithLabelValues(),
		waiting: m.gauge("korvet_storage_remote_waiting_partitions",
			"Partitions that are unavailable because Redis lost records and their table cannot be read.",
		).WithLabelValues(),
		catalogSeconds: m.histogram("korvet_catalog_request_seconds",
			"Duration of a request to the Iceberg REST catalog; operation is method and path, with * for names, "+
				"status its HTTP status.", seconds, "operation", "status"),
		events: m.counter("korvet_storage_remote_events_total",
			"Records of the topic __remote_log_metadata; step is queued (by the storage worker) or published (by the "+
				"partition's broker).", "step"),
		eventsWaiting: m.gauge("korvet_storage_remote_events_waiting",
			"Events queued in Redis for this broker's partitions of __remote_log_metadata.").WithLabelValues(),
		maxTopics: maxTopics,
	}
	for _, result := range []string{"ok", "error"} {
		r.reads.WithLabelValues(result).Add(0)
	}
	for _, step := range []string{"queued", "published"} {
		r.events.WithLabelValues(step).Add(0)
	}
	return r
}

// RemoteBytes records the size of each topic's table. Topics beyond MaxTopics share one series.
func (m *Metrics) RemoteBytes(byTopic map[string]int64) { m.remote.byTopic(m.remote.bytes, byTopic) }

// CopyLagOffsets records how many offsets each topic's table is behind its log.
func (m *Metrics) CopyLagOffsets(byTopic map[string]int64) {
	m.remote.byTopic(m.remote.lagOffsets, byTopic)
}

// byTopic replaces all series of a gauge. Topics beyond MaxTopics share one.
func (r *remote) byTopic(g *prometheus.GaugeVec, values map[string]int64) {
	g.Reset()
	for i, topic := range slices.Sorted(maps.Keys(values)) {
		label := topic
		if i >= r.maxTopics {
			label = OtherTopics
		}
		g.WithLabelValues(label).Add(float64(values[topic]))
	}
}

// StoreRequest records one object store request. kind is the kind of error, or empty on success.
func (m *Metrics) StoreRequest(operation string, bytes int64, took time.Duration, kind string) {
	outcome := "ok"
	if kind != "" && kind != "not_found" && kind != "exists" {
		outcome = "error"
		m.remote.failures.WithLabelValues(operation, kind).Inc()
	}
	observe(m.remote.requestSeconds.WithLabelValues(operation, outcome), took)
	m.remote.requestBytes.WithLabelValues(operation).Add(float64(bytes))
}

// RemoteRead records a partition read from the remote tier.
func (m *Metrics) RemoteRead(bytes int, err error) {
	m.remote.reads.WithLabelValues(result(err)).Inc()
	m.remote.readBytes.Add(float64(bytes))
}

// IndexCache records the size of the cached data file indexes.
func (m *Metrics) IndexCache(bytes int64) { m.remote.indexBytes.Set(float64(bytes)) }

// CatalogRequest records one request to the REST catalog. operation and status must have low cardinality.
func (m *Metrics) CatalogRequest(operation, status string, took time.Duration) {
	observe(m.remote.catalogSeconds.WithLabelValues(operation, status), took)
}

// EventsQueued counts remote segment events queued for a broker to publish.
func (m *Metrics) EventsQueued(n int) { m.remote.events.WithLabelValues("queued").Add(float64(n)) }

// EventsPublished counts published events and records how many are still queued.
func (m *Metrics) EventsPublished(n int, waiting int64) {
	m.remote.events.WithLabelValues("published").Add(float64(n))
	m.remote.eventsWaiting.Set(float64(waiting))
}
