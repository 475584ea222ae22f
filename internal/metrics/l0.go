package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// l0 measures the L0 objects of shared topics.
type l0 struct {
	uploadSeconds              *prometheus.HistogramVec
	uploadBytes, uploadBatches prometheus.Counter
	blockReads, collections    *prometheus.CounterVec
	inline                     *prometheus.CounterVec
	stored, backlog, oldest    prometheus.Gauge
	delay, refused, collected  prometheus.Counter
}

func newL0(m *Metrics) l0 {
	return l0{
		uploadSeconds: m.histogram("korvet_storage_l0_upload_seconds",
			"Duration of the PUT of an L0 object; result is ok or error.", seconds, "result"),
		uploadBytes: m.counter("korvet_storage_l0_uploaded_bytes_total",
			"Bytes of L0 objects that this broker stored.").WithLabelValues(),
		uploadBatches: m.counter("korvet_storage_l0_uploaded_batches_total",
			"Record batches in the L0 objects that this broker stored.").WithLabelValues(),
		blockReads: m.counter("korvet_storage_l0_cache_reads_total",
			"Reads of blocks of L0 objects; result is hit, miss (one GET) or shared (another reader's GET).", "result"),
		inline: m.counter("korvet_storage_l0_inline_bytes_total",
			"Bytes of shared topics' batches that were to be stored inline; result is admitted, or refused if Redis "+
				"had no room for them and they were uploaded.", "result"),
		stored: m.gauge("korvet_storage_l0_stored_bytes",
			"Size of all brokers' L0 objects, measured every minute. Aggregate it with max.").WithLabelValues(),
		backlog: m.gauge("korvet_storage_l0_backlog_bytes",
			"Size of the L0 objects that count towards korvet.storage.shared.max-backlog-bytes.").WithLabelValues(),
		delay: m.counter("korvet_storage_l0_throttled_seconds_total",
			"Time by which uploads were delayed because the L0 backlog was near its limit.").WithLabelValues(),
		refused: m.counter("korvet_storage_l0_refused_uploads_total",
			"Uploads refused because the L0 backlog was at its limit.").WithLabelValues(),
		collections: m.counter("korvet_storage_l0_collections_total",
			"Rounds of L0 collection; result is ok or error.", "result"),
		collected: m.counter("korvet_storage_l0_collected_epochs_total",
			"Folders of L0 objects that were deleted.").WithLabelValues(),
		oldest: m.gauge("korvet_storage_l0_oldest_reference_seconds",
			"Age of the oldest segment with references at the last collection. Reported by the worker that collects.",
		).WithLabelValues(),
	}
}

// L0Uploaded records the PUT of an L0 object.
func (m *Metrics) L0Uploaded(batches int, bytes int64, took time.Duration, err error) {
	observe(m.l0.uploadSeconds.WithLabelValues(result(err)), took)
	if err == nil {
		m.l0.uploadBytes.Add(float64(bytes))
		m.l0.uploadBatches.Add(float64(batches))
	}
}

// L0BlockRead counts a lookup in the L0 cache.
func (m *Metrics) L0BlockRead(result string) { m.l0.blockReads.WithLabelValues(result).Inc() }

// L0Inline counts a batch that was to be stored inline.
func (m *Metrics) L0Inline(bytes int, admitted bool) {
	result := "refused"
	if admitted {
		result = "admitted"
	}
	m.l0.inline.WithLabelValues(result).Add(float64(bytes))
}

// L0Usage records the size of L0.
func (m *Metrics) L0Usage(storedBytes, backlogBytes int64) {
	m.l0.stored.Set(float64(storedBytes))
	m.l0.backlog.Set(float64(backlogBytes))
}

// L0Throttled records an upload that the backlog delayed or refused.
func (m *Metrics) L0Throttled(delay time.Duration, refused bool) {
	m.l0.delay.Add(delay.Seconds())
	if refused {
		m.l0.refused.Inc()
	}
}

// L0Collected records a round of collection.
func (m *Metrics) L0Collected(epochs int, err error) {
	m.l0.collections.WithLabelValues(result(err)).Inc()
	m.l0.collected.Add(float64(epochs))
}

// L0OldestReference records the age of the oldest live reference.
func (m *Metrics) L0OldestReference(age time.Duration) { m.l0.oldest.Set(age.Seconds()) }
