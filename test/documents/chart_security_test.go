package documents

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestTheChartLetsNoPodInUnlessItIsTold(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]struct {
		secrets           int // beside that of the peers
		isOpen, hasLogins bool
	}{
		"replicas=3": {secrets: 2, hasLogins: true},
		"external.enabled=true,external.host=k{id}.example": {secrets: 2, hasLogins: true},
		"security.adminSecret=a,security.tlsSecret=b":       {hasLogins: true},
		"korvet.broker.sasl.enabled=true":                   {isOpen: true, hasLogins: true},
		"korvet.allow-anonymous=true":                       {isOpen: true},
	} {
		r := render(t, "--set", values)
		c := r.settings(t, 0)
		isOpen := len(c.OpenSettings()) > 0
		if len(r.secrets) != 1+want.secrets || isOpen != want.isOpen || c.AuthenticatesHTTP() != want.hasLogins {
			t.Errorf("%s: %d Secrets, and the settings\n%s", values, len(r.secrets), r.files)
		}
		if err := c.CheckExposure(); err != nil || config.IsLoopback(c.Broker.Host) || config.IsLoopback(c.HTTP.Host) {
			t.Errorf("%s: the pod listens on %s and %s: %v", values, c.Broker.Host, c.HTTP.Host, err)
		}
	}
}

func TestTheChartsCertificateHasEveryNameOfABroker(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	render(t, "--set", "external.enabled=true,external.host=k{id}.example,security.hosts={192.0.2.7}").mountSecrets(t, root)

	pair, err := tls.LoadX509KeyPair(filepath.Join(root, "tls", "tls.crt"), filepath.Join(root, "tls", "tls.key"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, filepath.Join(root, "tls", "ca.crt"))))

	for _, name := range []string{
		"localhost", "k", "k.n", "k.n.svc.cluster.local", "k-9.k-brokers.n.svc.cluster.local", "k2.example", "192.0.2.7",
	} {
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); err != nil {
			t.Error(err)
		}
	}
}
