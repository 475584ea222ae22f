package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Backups describes the runs of korvet backup create. A zero time means that there was no such run.
type Backups struct {
	MaxAge    time.Duration // 0 if no backups are expected
	Newest    time.Time     // in any location
	Locations map[string]BackupLocation
}

// BackupLocation describes a place that holds backups.
type BackupLocation struct{ Newest, Failed time.Time }

// backupCollector collects at scrape time, so that a former location leaves no stale series.
type backupCollector struct {
	source                                func() *Backups
	maxAge, newest, newestAt, lastFailure *prometheus.Desc
}

func addBackups(r *registry, source func() *Backups) {
	r.MustRegister(&backupCollector{
		source: source,
		maxAge: r.describeGauge("korvet_full_backup_max_age_seconds",
			"The setting korvet.backup.max-age. An installation that korvet backup refuses has no such metrics."),
		newest: r.describeGauge("korvet_full_backup_newest_timestamp_seconds",
			"The time of the newest backup in any location, or 0 if Redis knows of none. Every process reports it, as of "+
				"its previous scrape, so aggregate it with max."),
		newestAt: r.describeGauge("korvet_full_backup_location_newest_timestamp_seconds",
			"The time of a location's newest backup, or 0. A location is left out eight days after its last run, unless "+
				"it was used last.", "location"),
		lastFailure: r.describeGauge("korvet_full_backup_location_failure_timestamp_seconds",
			"When the last run for a location began if it has failed, and otherwise 0.", "location"),
	})
}

// Describe implements prometheus.Collector.
func (c *backupCollector) Describe(to chan<- *prometheus.Desc) {
	to <- c.maxAge
	to <- c.newest
	to <- c.newestAt
	to <- c.lastFailure
}

// Collect implements prometheus.Collector.
func (c *backupCollector) Collect(to chan<- prometheus.Metric) {
	b := c.source()
	if b == nil {
		return
	}

	to <- prometheus.MustNewConstMetric(c.maxAge, prometheus.GaugeValue, b.MaxAge.Seconds())
	to <- prometheus.MustNewConstMetric(c.newest, prometheus.GaugeValue, unixOrZero(b.Newest))
	for name, l := range b.Locations {
		to <- prometheus.MustNewConstMetric(c.newestAt, prometheus.GaugeValue, unixOrZero(l.Newest), name)
		to <- prometheus.MustNewConstMetric(c.lastFailure, prometheus.GaugeValue, unixOrZero(l.Failed), name)
	}
}

func unixOrZero(t time.Time) float64 { return float64(max(t.Unix(), 0)) }
