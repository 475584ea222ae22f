package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// SQL measures the queries that the broker runs.
type SQL struct {
	querySeconds *prometheus.HistogramVec
	load         atomic.Pointer[func() SQLLoad]
	connections  atomic.Pointer[func() int]
}

// SQLLoad describes the queries that have not ended.
type SQLLoad struct {
	Waiting, Running        int
	MemoryBytes, SpillBytes int64
}

func newSQL(r *registry) *SQL {
	s := &SQL{
		querySeconds: r.histogram("korvet_sql_query_seconds",
			"Duration of a query of the console, its API or the PostgreSQL port; result is ok, invalid, denied, timeout, memory, busy, canceled, "+
				"stopped (through the API), unavailable (a table cannot be read) or failed (DuckDB did not start, or crashed).",
			[]float64{.025, .1, .25, 1, 2.5, 10, 25, 60}, "result"),
	}
	s.WatchLoad(func() SQLLoad { return SQLLoad{} })

	load := func() SQLLoad { return (*s.load.Load())() }
	r.gaugeFunc("korvet_sql_waiting_queries", "Queries that wait for their turn.",
		func() float64 { return float64(load().Waiting) })
	r.gaugeFunc("korvet_sql_running_queries", "Queries that run, including those that a quota has paused.",
		func() float64 { return float64(load().Running) })
	r.gaugeFunc("korvet_sql_memory_bytes", "Memory of the running queries.",
		func() float64 { return float64(load().MemoryBytes) })
	r.gaugeFunc("korvet_sql_spill_bytes", "Size of the running queries' temporary files.",
		func() float64 { return float64(load().SpillBytes) })

	s.WatchConnections(func() int { return 0 })
	r.gaugeFunc("korvet_postgres_connections", "Clients that are logged in at the PostgreSQL port.",
		func() float64 { return float64((*s.connections.Load())()) })
	return s
}

// WatchLoad sets the source of the gauges.
func (s *SQL) WatchLoad(load func() SQLLoad) { s.load.Store(&load) }

// WatchConnections sets the source of the PostgreSQL port's gauge.
func (s *SQL) WatchConnections(count func() int) { s.connections.Store(&count) }

// Query records one SQL query.
func (s *SQL) Query(result string, took time.Duration) {
	observe(s.querySeconds.WithLabelValues(result), took)
}
