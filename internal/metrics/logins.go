package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// logins covers authentication and the listeners' certificates.
type logins struct {
	attempts             *prometheus.CounterVec
	expiry, reloadFailed *prometheus.GaugeVec
	keytabFailed         *prometheus.GaugeVec
}

func newLogins(m *Metrics) logins {
	return logins{
		attempts: m.counter("korvet_authentications_total",
			"Logins, re-authentications and HTTP requests with credentials; result is ok, failed or unavailable.",
			"listener", "mechanism", "result"),
		expiry: m.gauge("korvet_tls_certificate_expiry_timestamp_seconds",
			"When the certificate in use expires, in Unix time.", "listener"),
		reloadFailed: m.gauge("korvet_tls_reload_failed",
			"1 while the TLS files cannot be loaded and the previous ones stay in use.", "listener"),
		keytabFailed: m.gauge("korvet_keytab_reload_failed",
			"1 while the Kerberos keytab cannot be loaded and the previous keys stay in use."),
	}
}

// Login counts an attempt to authenticate.
func (m *Metrics) Login(listener, mechanism, result string) {
	m.logins.attempts.WithLabelValues(listener, mechanism, result).Inc()
}

// Keytab records the state of the Kerberos keytab.
func (m *Metrics) Keytab(reloadFailed bool) {
	m.logins.keytabFailed.WithLabelValues().Set(number(reloadFailed))
}

// Certificate records the state of a listener's certificate.
func (m *Metrics) Certificate(listener string, expires time.Time, reloadFailed bool) {
	m.logins.expiry.WithLabelValues(listener).Set(float64(expires.Unix()))
	m.logins.reloadFailed.WithLabelValues(listener).Set(number(reloadFailed))
}
