package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// backup describes the backups of the cluster's state that this process writes.
type backup struct {
	writes               prometheus.Counter
	bytes, last, failing prometheus.Gauge
	success              *prometheus.GaugeVec // has no series unless backups are enabled
}

func newBackup(m *Metrics) backup {
	gauge := func(name, help string) prometheus.Gauge { return m.gauge(name, help).WithLabelValues() }
	return backup{
		writes: m.counter("korvet_backup_writes_total", "Recovery files that this process has written.").WithLabelValues(),
		bytes:  gauge("korvet_backup_size_bytes", "Size of the last recovery file that this process wrote."),
		last: gauge("korvet_backup_last_write_timestamp_seconds",
			"When this process last wrote a recovery file. An idle cluster writes none."),
		failing: gauge("korvet_backup_failing", "1 while this process should write the recovery file and cannot."),
		success: m.gauge("korvet_backup_last_success_timestamp_seconds",
			"When this process last wrote the recovery file or found it up to date, or 0. Every storage worker that has "+
				"the file enabled reports it, but only one writes, so aggregate it with max."),
	}
}

// BackupEnabled records that some process of the cluster should write backups.
func (m *Metrics) BackupEnabled() { m.backup.success.WithLabelValues().Set(0) }

// BackupCurrent records when the backup was up to date.
func (m *Metrics) BackupCurrent(at time.Time) {
	m.backup.success.WithLabelValues().Set(float64(at.Unix()))
}

// BackupWritten records a new backup.
func (m *Metrics) BackupWritten(bytes int) {
	m.backup.writes.Inc()
	m.backup.bytes.Set(float64(bytes))
	m.backup.last.SetToCurrentTime()
}

// BackupFailing records whether the backup keeps failing.
func (m *Metrics) BackupFailing(failing bool) {
	value := 0.0
	if failing {
		value = 1
	}
	m.backup.failing.Set(value)
}
