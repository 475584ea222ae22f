// Package authority is the certificate authority of an installation that brings no certificates of its own.
package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/security/tlsconfig"
)

const (
	day = 24 * time.Hour

	// Lifetime is that of a broker's certificate. Apple's systems refuse more than 825 days.
	Lifetime = 730 * day
	// ownLifetime is long, because every client needs a new authority's certificate.
	ownLifetime = 20 * 365 * day
	// backdating lets a machine whose clock is behind accept a new certificate.
	backdating = day

	namePrefix = "korvet authority "
)

// Authority signs brokers' certificates.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
}

// Pair is a certificate with its private key, in PEM.
type Pair struct{ Certificate, Key []byte }

// New creates an authority, and returns its files too.
func New(now time.Time) (*Authority, Pair, error) {
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, Pair{}, err
	}

	// Trust stores find an authority by its name, so two installations must not share one.
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: namePrefix + rand.Text()[:8]},
		NotBefore: now.Add(-backdating), NotAfter: now.Add(ownLifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	certificate, err := sign(template, template, key.Public(), key)
	if err != nil {
		return nil, Pair{}, err
	}

	files := Pair{Certificate: certificate, Key: keyPEM}
	a, err := Load(files)
	return a, files, err
}

// Load returns the authority whose files New has returned.
func Load(files Pair) (*Authority, error) {
	pair, err := tlsconfig.KeyPair(files.Certificate, files.Key, "")
	if err != nil {
		return nil, err
	}

	key, signs := pair.PrivateKey.(crypto.Signer)
	if !signs || !pair.Leaf.IsCA {
		return nil, errors.New("the certificate is not that of an authority")
	}
	return &Authority{certificate: pair.Leaf, key: key}, nil
}

// IsIssuer reports whether a certificate's issuer has the name of an authority from New.
func IsIssuer(issuer pkix.Name) bool { return strings.HasPrefix(issuer.CommonName, namePrefix) }

// Expiry is when the authority's own certificate ends. No certificate that it signs lasts longer.
func (a *Authority) Expiry() time.Time { return a.certificate.NotAfter }

// Issue creates a broker's key, and a certificate for its host names and IP addresses.
func (a *Authority) Issue(hosts []string, now time.Time) (Pair, error) {
	key, keyPEM, err := newKey()
	if err != nil {
		return Pair{}, err
	}

	certificate, err := a.certify(key.Public(), hosts, now)
	return Pair{Certificate: certificate, Key: keyPEM}, err
}

// Signed reports whether this authority has issued a certificate.
func (a *Authority) Signed(c *x509.Certificate) bool {
	return c.CheckSignatureFrom(a.certificate) == nil
}

// Renew returns a later certificate for the same key, and for further hosts. Only one file thus changes, which a running
// broker can never see half replaced, and which is no secret on its way there.
func (a *Authority) Renew(old *x509.Certificate, moreHosts []string, now time.Time) ([]byte, error) {
	return a.certify(old.PublicKey, append(Hosts(old), moreHosts...), now)
}

// Hosts returns the names and addresses for which a certificate is valid.
func Hosts(c *x509.Certificate) []string {
	hosts := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

func (a *Authority) certify(key crypto.PublicKey, hosts []string, now time.Time) ([]byte, error) {
	if now.After(a.Expiry()) {
		return nil, fmt.Errorf("the authority has expired on %s", a.Expiry().Format(time.DateOnly))
	}

	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "korvet broker"},
		NotBefore: now.Add(-backdating), NotAfter: now.Add(min(Lifetime, a.Expiry().Sub(now))),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		// A broker's key must not serve as a client's login if the authority is later trusted for those.
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for i, host := range hosts {
		ip := net.ParseIP(host)
		switch {
		case slices.Contains(hosts[:i], host):
		case ip != nil:
			template.IPAddresses = append(template.IPAddresses, ip)
		default:
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return sign(template, a.certificate, key, a.key)
}

func sign(template, issuer *x509.Certificate, subjectKey crypto.PublicKey, issuerKey crypto.Signer) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, subjectKey, issuerKey)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("create a key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("encode a key: %w", err)
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// ParseCertificate returns the first certificate of a PEM file.
func ParseCertificate(data []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(OnlyCertificates(data))
	if block == nil {
		return nil, errors.New("found no certificate")
	}
	return x509.ParseCertificate(block.Bytes)
}

// OnlyCertificates returns a PEM file without its keys and comments.
func OnlyCertificates(data []byte) (certificates []byte) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			certificates = append(certificates, pem.EncodeToMemory(block)...)
		}
	}
	return certificates
}
