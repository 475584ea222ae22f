package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// storage measures the partitions' reads and writes.
type storage struct {
	writeSeconds, readSeconds     *prometheus.HistogramVec
	writeMessages, writeBytes     prometheus.Counter
	readBytes, fences             *prometheus.CounterVec
	truncations, truncatedRecords prometheus.Counter
	corruptValues                 prometheus.Counter
	trainings, refusals           *prometheus.CounterVec
}

func newStorage(m *Metrics) storage {
	s := storage{
		writeSeconds: m.histogram("korvet_storage_write_seconds",
			"Time from queueing a batch until its append succeeds or fails; result is ok or error.", seconds, "result"),
		writeMessages: m.counter("korvet_storage_write_messages_total",
			"Records appended in Redis.").WithLabelValues(),
		writeBytes: m.counter("korvet_storage_write_bytes_total", "Bytes appended in Redis.").WithLabelValues(),
		readSeconds: m.histogram("korvet_storage_read_seconds",
			"Duration of a partition read; tier is cache, local (Redis) or remote, result is ok or error.", seconds,
			"tier", "result"),
		readBytes: m.counter("korvet_storage_read_bytes_total", "Bytes of record batches read, by tier.",
			"tier"),
		fences: m.counter("korvet_storage_fences_total",
			"Attempts to fence a partition, on a takeover, a reconnect or an append with an unknown outcome.",
			"result"),
		truncations: m.counter("korvet_storage_truncations_total",
			"Times that Redis lost records from the end of a log.").WithLabelValues(),
		truncatedRecords: m.counter("korvet_storage_truncated_records_total",
			"Acknowledged records that Redis lost and that could not be stored again.").WithLabelValues(),
		corruptValues: m.counter("korvet_storage_corrupt_values_total",
			"Reads that stopped at a corrupt value or a missing zstd dictionary.").WithLabelValues(),
		trainings: m.counter("korvet_storage_dictionary_trainings_total",
			"Attempts to train a zstd dictionary; result is published, other (another broker published first), "+
				"useless (no size reduction) or failed.", "result"),
		refusals: m.counter("korvet_redis_refused_writes_total",
			"Refused batches and group updates; reason is full (Redis is at or near maxmemory), not_saved (Redis "+
				"cannot write to its disk) or disk_full (the disk of the child Redis is almost full).", "reason"),
	}
	for _, reason := range []string{"full", "not_saved", "disk_full"} {
		s.refusals.WithLabelValues(reason).Add(0)
	}
	return s
}

// WriteRefused counts a write that Redis refused.
func (m *Metrics) WriteRefused(reason string) { m.storage.refusals.WithLabelValues(reason).Inc() }

// Appended records an attempt to append one batch.
func (m *Metrics) Appended(records, bytes int, took time.Duration, err error) {
	observe(m.storage.writeSeconds.WithLabelValues(result(err)), took)
	if err == nil {
		m.storage.writeMessages.Add(float64(records))
		m.storage.writeBytes.Add(float64(bytes))
	}
}

// Read records one partition read.
func (m *Metrics) Read(tier string, bytes int, took time.Duration, err error) {
	observe(m.storage.readSeconds.WithLabelValues(tier, result(err)), took)
	m.storage.readBytes.WithLabelValues(tier).Add(float64(bytes))
}

// Fenced counts an attempt to fence a partition.
func (m *Metrics) Fenced(result string) { m.storage.fences.WithLabelValues(result).Inc() }

// Truncated counts a log that lost records.
func (m *Metrics) Truncated(records int64) {
	m.storage.truncations.Inc()
	m.storage.truncatedRecords.Add(float64(records))
}

// ValueCorrupt counts a read that stopped at a value that cannot be decoded.
func (m *Metrics) ValueCorrupt() { m.storage.corruptValues.Inc() }

// DictionaryTrained counts a training of a zstd dictionary.
func (m *Metrics) DictionaryTrained(result string) { m.storage.trainings.WithLabelValues(result).Inc() }

func result(err error) string {
	if err != nil {
		return "error"
	}
	return "ok"
}
