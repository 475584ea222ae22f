package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Storage measures the partitions' reads and writes.
type Storage struct {
	writeSeconds, readSeconds     *prometheus.HistogramVec
	writeMessages, writeBytes     prometheus.Counter
	readBytes, fences             *prometheus.CounterVec
	truncations, truncatedRecords prometheus.Counter
	possibleLoss                  prometheus.Gauge
	corruptValues                 prometheus.Counter
	remoteReads                   *prometheus.CounterVec
	remoteBytes                   prometheus.Counter
	topics                        *topicSeries
}

func newStorage(r *registry, topics *topicSeries) *Storage {
	s := &Storage{
		writeSeconds: r.histogram("korvet_storage_write_seconds",
			"Time from queueing a batch until its append succeeds or fails; result is ok or error.", seconds, "result"),
		writeMessages: r.counter("korvet_storage_write_messages_total",
			"Records appended in Redis.").WithLabelValues(),
		writeBytes: r.counter("korvet_storage_write_bytes_total", "Bytes appended in Redis.").WithLabelValues(),
		readSeconds: r.histogram("korvet_storage_read_seconds",
			"Duration of a partition read; tier is cache, local (Redis) or remote, result is ok or error.", seconds,
			"tier", "result"),
		readBytes: r.counter("korvet_storage_read_bytes_total", "Bytes of record batches read, by tier.",
			"tier"),
		fences: r.counter("korvet_storage_fences_total",
			"Attempts to fence a partition, on a takeover, a reconnect or an append with an unknown outcome.",
			"result"),
		truncations: r.counter("korvet_storage_truncations_total",
			"Times that Redis lost records from the end of a log.").WithLabelValues(),
		truncatedRecords: r.counter("korvet_storage_truncated_records_total",
			"Acknowledged records that Redis lost and that could not be stored again.").WithLabelValues(),
		possibleLoss: r.gauge("korvet_storage_possible_loss_timestamp_seconds",
			"When this broker last found that Redis may have lost a crashed broker's writes, or 0.").WithLabelValues(),
		corruptValues: r.counter("korvet_storage_corrupt_values_total",
			"Reads that stopped at a corrupt value or a missing zstd dictionary.").WithLabelValues(),
		remoteReads: r.counter("korvet_storage_remote_reads_total",
			"Partition reads from the remote tier; result is ok or error.", "result"),
		remoteBytes: r.counter("korvet_storage_remote_read_bytes_total",
			"Bytes of record batches read from the remote tier.").WithLabelValues(),
		topics: topics,
	}
	for _, result := range []string{"ok", "error"} {
		s.remoteReads.WithLabelValues(result).Add(0)
	}
	return s
}

// Appended records an attempt to append one batch.
func (s *Storage) Appended(records, bytes int, took time.Duration, err error) {
	observe(s.writeSeconds.WithLabelValues(result(err)), took)
	if err == nil {
		s.writeMessages.Add(float64(records))
		s.writeBytes.Add(float64(bytes))
	}
}

// Read records one partition read.
func (s *Storage) Read(tier string, bytes int, took time.Duration, err error) {
	observe(s.readSeconds.WithLabelValues(tier, result(err)), took)
	s.readBytes.WithLabelValues(tier).Add(float64(bytes))
}

// RemoteRead records a partition read from the remote tier.
func (s *Storage) RemoteRead(bytes int, err error) {
	s.remoteReads.WithLabelValues(result(err)).Inc()
	s.remoteBytes.Add(float64(bytes))
}

// Fenced counts an attempt to fence a partition.
func (s *Storage) Fenced(result string) { s.fences.WithLabelValues(result).Inc() }

// Truncated counts a log that lost records.
func (s *Storage) Truncated(records int64) {
	s.truncations.Inc()
	s.truncatedRecords.Add(float64(records))
}

// PossibleLoss records when the trace of a crash was found. A counter would not do: it would rise before the first scrape.
func (s *Storage) PossibleLoss(found time.Time) { s.possibleLoss.Set(float64(found.Unix())) }

// ValueCorrupt counts a read that stopped at a value that cannot be decoded.
func (s *Storage) ValueCorrupt() { s.corruptValues.Inc() }

// ValuesCompressed counts the bytes of values before and after compression.
func (s *Storage) ValuesCompressed(topic string, plain, stored int) {
	t := s.topics.of(topic)
	t.valueBytes.Add(float64(plain))
	t.storedValueBytes.Add(float64(stored))
}
