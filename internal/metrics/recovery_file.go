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
	names := rename{current: "korvet_recovery_file_", former: "korvet_backup_"}
	gauge := func(name, help string) *prometheus.GaugeVec {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, nil)
		r.registerRenamed(names, definition{name: name, kind: "gauge", help: help}, v)
		return v
	}

	writes := definition{name: "writes_total", kind: "counter", help: "Recovery files that this process has written."}
	f := &RecoveryFile{
		writes: prometheus.NewCounter(prometheus.CounterOpts{Name: writes.name, Help: writes.help}),
		bytes:  gauge("size_bytes", "Size of the last recovery file that this process wrote.").WithLabelValues(),
		last: gauge("last_write_timestamp_seconds",
			"When this process last wrote a recovery file. An idle cluster writes none.").WithLabelValues(),
		failing: gauge("failing", "1 while this process should write the recovery file and cannot.").WithLabelValues(),
		success: gauge("last_success_timestamp_seconds",
			"When this process last wrote the recovery file or found it up to date, or 0. Every storage worker that has "+
				"the file enabled reports it, but only one writes, so aggregate it with max."),
	}
	r.registerRenamed(names, writes, f.writes)
	return f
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
