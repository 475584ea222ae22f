package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Logins covers authentication and the listeners' certificates.
type Logins struct {
	attempts, handshakes *prometheus.CounterVec
	expiry, reloadFailed *prometheus.GaugeVec
	keytabFailed         *prometheus.GaugeVec
}

func newLogins(r *registry) *Logins {
	return &Logins{
		attempts: r.counter("korvet_authentications_total",
			"Logins, re-authentications and HTTP requests with credentials; result is ok, failed or unavailable.",
			"listener", "mechanism", "result"),
		handshakes: r.counter("korvet_tls_handshake_failures_total",
			"TLS handshakes that have failed. A rejected client certificate counts as a failed login instead.", "listener"),
		expiry: r.gauge("korvet_tls_certificate_expiry_timestamp_seconds",
			"When the certificate in use expires, in Unix time.", "listener"),
		reloadFailed: r.gauge("korvet_tls_reload_failed",
			"1 while the TLS files cannot be loaded and the previous ones stay in use.", "listener"),
		keytabFailed: r.gauge("korvet_keytab_reload_failed",
			"1 while the Kerberos keytab cannot be loaded and the previous keys stay in use."),
	}
}

// Login counts an attempt to authenticate.
func (l *Logins) Login(listener, mechanism, result string) {
	l.attempts.WithLabelValues(listener, mechanism, result).Inc()
}

// FailedHandshake counts a TLS handshake that has failed before a login.
func (l *Logins) FailedHandshake(listener string) { l.handshakes.WithLabelValues(listener).Inc() }

// Keytab records the state of the Kerberos keytab.
func (l *Logins) Keytab(reloadFailed bool) {
	l.keytabFailed.WithLabelValues().Set(number(reloadFailed))
}

// Certificate records the state of a listener's certificate.
func (l *Logins) Certificate(listener string, expires time.Time, reloadFailed bool) {
	l.expiry.WithLabelValues(listener).Set(float64(expires.Unix()))
	l.reloadFailed.WithLabelValues(listener).Set(number(reloadFailed))
}
