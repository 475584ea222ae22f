package metrics

import "github.com/prometheus/client_golang/prometheus"

// Audit counts the entries that the audit log has not written where they belong.
type Audit struct {
	omitted     *prometheus.CounterVec
	fileFailure prometheus.Counter
}

func newAudit(r *registry) *Audit {
	return &Audit{
		omitted: r.counter("korvet_audit_omitted_total",
			"Refusals, failed logins and failed changes that exceeded the audit log's rate.", "kind"),
		fileFailure: r.counter("korvet_audit_file_failures_total",
			"Audit entries that went to the main log because `korvet.audit.file` could not be written.").WithLabelValues(),
	}
}

// EntryOmitted counts an entry that exceeded the rate of its kind.
func (a *Audit) EntryOmitted(kind string) { a.omitted.WithLabelValues(kind).Inc() }

// FileFailed counts an entry that the file did not take.
func (a *Audit) FileFailed() { a.fileFailure.Inc() }
