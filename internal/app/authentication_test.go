package app

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func TestOnlyARejectedCertificateMakesAHandshakeAFailedLogin(t *testing.T) {
	for reason, isLogin := range map[string]bool{
		"remote error: tls: bad certificate":                                               false,
		"client sent an HTTP request to an HTTPS server":                                   false,
		"tls: failed to verify certificate: x509: certificate signed by unknown authority": true,
	} {
		var logged strings.Builder
		log := slog.New(slog.NewTextHandler(&logged, nil))
		entries := audittest.New(t, time.Now)
		r := &loginRecorder{log: log, handshakeLog: log, metrics: metrics.New(metrics.Options{}).Logins, audit: entries.Log}

		r.httpErrorLog().Print("http: TLS handshake error from 192.0.2.1:1000: " + reason)
		isAudited := len(entries.Take()) > 0
		isLoggedAsLogin := strings.Contains(logged.String(), "authentication failed")
		if isAudited != isLogin || isLoggedAsLogin != isLogin || !strings.Contains(logged.String(), reason) {
			t.Errorf("%s: audited %t, and logged %s", reason, isAudited, &logged)
		}
	}
}
