package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Lookups measures the look-ups by key that this process serves.
type Lookups struct {
	found, absent, failed, scans prometheus.Counter
	seconds                      prometheus.Observer
	indexBytes                   prometheus.Gauge
}

func newLookups(r *registry) *Lookups {
	keys := r.counter("korvet_lookup_keys_total",
		"Keys that were looked up; result is found, absent (no record, or a tombstone) or failed.", "result")
	return &Lookups{
		found: keys.WithLabelValues("found"), absent: keys.WithLabelValues("absent"), failed: keys.WithLabelValues("failed"),
		seconds: r.histogram("korvet_lookup_seconds",
			"Time to look up the keys of one request.", seconds).WithLabelValues(),
		scans: r.counter("korvet_lookup_scans_total",
			"Data files and ranges of records that look-ups have scanned, because the index had no room for them.").
			WithLabelValues(),
		indexBytes: r.gauge("korvet_lookup_index_bytes", "Memory of the index for look-ups by key.").WithLabelValues(),
	}
}

// KeysLookedUp counts the keys of one request.
func (l *Lookups) KeysLookedUp(found, absent, failed int, took time.Duration) {
	l.found.Add(float64(found))
	l.absent.Add(float64(absent))
	l.failed.Add(float64(failed))
	l.seconds.Observe(took.Seconds())
}

// KeysScanned counts a scan for lack of an index.
func (l *Lookups) KeysScanned() { l.scans.Inc() }

// KeyIndexResized sets the memory of the index.
func (l *Lookups) KeyIndexResized(bytes int64) { l.indexBytes.Set(float64(bytes)) }
