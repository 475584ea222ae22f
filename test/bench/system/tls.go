package system

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// TLS is a broker's second listener. Without a certificate there is none.
type TLS struct {
	Certificate string // PEM file with the key and the certificate
	Port        int
}

// WriteCertificate writes a key and a self-signed certificate for 127.0.0.1 to a file in dir, and returns its path.
func WriteCertificate(dir string) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "bench"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return "", err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})...)
	path := filepath.Join(dir, "broker.pem")
	return path, os.WriteFile(path, text, 0o600)
}

func (t TLS) addressOr(plainPort int) string {
	if t.Certificate == "" {
		return local(plainPort)
	}
	return local(t.Port)
}

func (t TLS) kafkaSettings(plainPort int) []string {
	if t.Certificate == "" {
		return nil
	}
	listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s,SSL://%s",
		local(plainPort), local(plainPort+1), local(t.Port))
	return []string{
		"listeners=" + listeners, "advertised.listeners=" + listeners,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + t.Certificate,
	}
}

// kafkaOnlyTLS changes the protocol of the listener that is named PLAINTEXT, which suits all brokers of a cluster.
func kafkaOnlyTLS(certificate string) []string {
	if certificate == "" {
		return nil
	}
	return []string{
		"listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + certificate,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + certificate,
	}
}

func (t TLS) korvetSettings() []string {
	if t.Certificate == "" {
		return nil
	}
	const prefix = "--korvet.broker.listeners[0]."
	return []string{
		prefix + "name=tls", prefix + "host=127.0.0.1", prefix + "port=" + strconv.Itoa(t.Port),
		prefix + "tls=true", prefix + "cert-file=" + t.Certificate, prefix + "key-file=" + t.Certificate,
	}
}
