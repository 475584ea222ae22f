package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// transactions measures the transactions that this broker coordinates.
type transactions struct {
	completionSeconds                *prometheus.HistogramVec
	timeouts, interruptions, retries prometheus.Counter
}

func newTransactions(m *Metrics) transactions {
	return transactions{
		completionSeconds: m.histogram("korvet_transaction_completion_seconds",
			"Time from a transaction's decision to its last marker; outcome is commit or abort.", seconds, "outcome"),
		timeouts: m.counter("korvet_transaction_timeouts_total",
			"Transactions aborted because they exceeded their timeout.").WithLabelValues(),
		interruptions: m.counter("korvet_transaction_interruptions_total",
			"Transactions that had to abort because Redis may have lost part of them.").WithLabelValues(),
		retries: m.counter("korvet_transaction_marker_retries_total",
			"Attempts that left some of a transaction's markers unwritten.").WithLabelValues(),
	}
}

// TransactionCompleted records a transaction whose markers are all written.
func (m *Metrics) TransactionCompleted(committed bool, markersTook time.Duration) {
	outcome := "abort"
	if committed {
		outcome = "commit"
	}
	observe(m.transactions.completionSeconds.WithLabelValues(outcome), markersTook)
}

// TransactionTimedOut counts a transaction that the coordinator aborted.
func (m *Metrics) TransactionTimedOut() { m.transactions.timeouts.Inc() }

// TransactionInterrupted counts a transaction that must abort after a possible loss in Redis.
func (m *Metrics) TransactionInterrupted() { m.transactions.interruptions.Inc() }

// MarkersRetried counts a failed attempt to write a transaction's markers.
func (m *Metrics) MarkersRetried() { m.transactions.retries.Inc() }
