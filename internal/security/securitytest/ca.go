// Package securitytest provides a certificate authority and an OAuth issuer for tests.
package securitytest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// CA is a certificate authority whose files are removed with the test.
type CA struct {
	File string // its certificate, as PEM

	t    testing.TB
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewCA creates an authority.
func NewCA(t testing.TB) *CA {
	ca := &CA{t: t, key: newKey(t)}
	ca.cert = &x509.Certificate{Subject: pkix.Name{CommonName: "test CA"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	ca.cert = ca.sign(ca.cert, ca.key)
	ca.File = writePEM(t, "CERTIFICATE", ca.cert.Raw)
	return ca
}

// Issue returns the PEM files of a certificate with the subject CN=name. It suits clients, and servers on loopback.
func (ca *CA) Issue(name string) (certFile, keyFile string) {
	key := newKey(ca.t)
	cert := ca.sign(&x509.Certificate{
		Subject:  pkix.Name{CommonName: name},
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, key)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	check(ca.t, err)
	return writePEM(ca.t, "CERTIFICATE", cert.Raw), writePEM(ca.t, "PRIVATE KEY", der)
}

// ClientConfig trusts the authority and has no certificate.
func (ca *CA) ClientConfig() *tls.Config {
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	return &tls.Config{RootCAs: pool, ServerName: "localhost"}
}

// MutualConfig is ClientConfig with a certificate for CN=name.
func (ca *CA) MutualConfig(name string) *tls.Config {
	pair, err := tls.LoadX509KeyPair(ca.Issue(name))
	check(ca.t, err)
	config := ca.ClientConfig()
	config.Certificates = []tls.Certificate{pair}
	return config
}

func (ca *CA) sign(template *x509.Certificate, key *ecdsa.PrivateKey) *x509.Certificate {
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, template, ca.cert, key.Public(), ca.key)
	check(ca.t, err)
	cert, err := x509.ParseCertificate(der)
	check(ca.t, err)
	return cert
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	return key
}

func writePEM(t testing.TB, kind string, der []byte) string {
	return WriteFile(t, string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
}

// WriteFile returns the path of a temporary file with the given content.
func WriteFile(t testing.TB, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// ReadFile returns the content of a file.
func ReadFile(t testing.TB, path string) string {
	data, err := os.ReadFile(path)
	check(t, err)
	return string(data)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
