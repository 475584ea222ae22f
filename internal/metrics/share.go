package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// shares measures the share groups that fetch from this broker's partitions.
type shares struct {
	records      *prometheus.CounterVec
	storeSeconds *prometheus.HistogramVec
	sessions     prometheus.Gauge
}

func newShares(m *Metrics) shares {
	return shares{
		records: m.counter("korvet_share_records_total",
			"Records of share groups; event is delivered (the first time), redelivered, accepted, released, rejected, "+
				"expired (its lock), exhausted (its delivery limit), dead_lettered or dead_letter_dropped.", "event"),
		storeSeconds: m.histogram("korvet_share_store_seconds",
			"Time to store a share group's acknowledgements in one partition; result is ok or error.", seconds, "result"),
		sessions: m.gauge("korvet_share_sessions", "Share consumers that fetch from this broker.").WithLabelValues(),
	}
}

// ShareRecords counts records by an event in their delivery.
func (m *Metrics) ShareRecords(event string, n int64) {
	m.shares.records.WithLabelValues(event).Add(float64(n))
}

// ShareStored records an attempt to store a share group's state.
func (m *Metrics) ShareStored(took time.Duration, err error) {
	observe(m.shares.storeSeconds.WithLabelValues(result(err)), took)
}

// ShareSessions sets the number of share sessions.
func (m *Metrics) ShareSessions(open int) { m.shares.sessions.Set(float64(open)) }

// ShareOffset is a share group's progress in one partition.
type ShareOffset struct {
	Topic                  string
	Partition              int32
	Start                  int64
	Lag                    int64 // -1 if unknown
	InFlight, Redeliveries int64
}
