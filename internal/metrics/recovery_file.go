package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// RecoveryFile describes the recovery files that this process writes.
type RecoveryFile struct {
	writes               prometheus.Counter
	bytes, last, failing prometheus.Gauge
	success              *prometheus.GaugeVec // has no series unless the file is enabled
}

func newRecoveryFile(r *registry) *RecoveryFile {
	const prefix = "korvet_recovery_file_"
	return &RecoveryFile{
		writes: r.counter(prefix+"writes_total", "Recovery files that this process has written.").WithLabelValues(),
		bytes:  r.gauge(prefix+"size_bytes", "Size of the last recovery file that this process wrote.").WithLabelValues(),
		last: r.gauge(prefix+"last_write_timestamp_seconds",
			"When this process last wrote a recovery file. An idle cluster writes none.").WithLabelValues(),
		failing: r.gauge(prefix+"failing", "1 while this process should write the recovery file and cannot.").WithLabelValues(),
		success: r.gauge(prefix+"last_success_timestamp_seconds",
			"When this process last wrote the recovery file or found it up to date, or 0. Every storage worker that has "+
				"the file enabled reports it, but only one writes, so aggregate it with max."),
	}
}

// Enabled records that some process of the cluster should write the file.
func (f *RecoveryFile) Enabled() { f.success.WithLabelValues().Set(0) }

// Current records when the file was up to date.
func (f *RecoveryFile) Current(at time.Time) { f.success.WithLabelValues().Set(float64(at.Unix())) }

// Written records a new file.
func (f *RecoveryFile) Written(bytes int) {
	f.writes.Inc()
	f.bytes.Set(float64(bytes))
	f.last.SetToCurrentTime()
}

// Failing records whether writing the file keeps failing.
func (f *RecoveryFile) Failing(failing bool) { f.failing.Set(number(failing)) }
