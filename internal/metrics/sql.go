package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func newQuerySeconds(m *Metrics) *prometheus.HistogramVec {
	return m.histogram("korvet_sql_query_seconds",
		"Duration of a query of the console or its API; result is ok, invalid, denied, timeout, memory, busy, canceled, "+
			"unavailable (a table cannot be read) or failed (DuckDB did not start, or crashed).",
		[]float64{.025, .1, .25, 1, 2.5, 10, 25, 60}, "result")
}

// Query records one SQL query.
func (m *Metrics) Query(result string, took time.Duration) {
	observe(m.querySeconds.WithLabelValues(result), took)
}
