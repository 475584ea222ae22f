package setup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"strings"
	"testing"
	"time"
)

type issued struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// issue signs a template with the issuer's key, or with its own if there is no issuer.
func issue(t *testing.T, template x509.Certificate, issuer *issued, curve elliptic.Curve) *issued {
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	must(t, err)
	template.Subject = pkix.Name{CommonName: rand.Text()}
	template.NotAfter = today.Add(time.Hour)
	if issuer == nil {
		issuer = &issued{&template, key}
	}

	der, err := x509.CreateCertificate(rand.Reader, &template, issuer.certificate, key.Public(), issuer.key)
	must(t, err)
	certificate, err := x509.ParseCertificate(der)
	must(t, err)
	return &issued{certificate, key}
}

func TestCertificatesThatOnlyGoAcceptsAreRefused(t *testing.T) {
	p256 := elliptic.P256()
	signer := x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	broker := x509.Certificate{DNSNames: []string{"broker"}}
	onlyEncrypts := x509.Certificate{DNSNames: []string{"broker"}, KeyUsage: x509.KeyUsageKeyEncipherment}

	root := issue(t, signer, nil, p256)
	middle := issue(t, signer, root, p256)
	plain := issue(t, x509.Certificate{IsCA: true, BasicConstraintsValid: true}, nil, p256)
	selfSigned := issue(t, broker, nil, p256)
	unnamed := issue(t, signer, nil, p256)
	withoutID := *unnamed.certificate
	withoutID.SubjectKeyId = nil

	for name, c := range map[string]struct {
		leaf    *issued
		trusted []*issued
		want    string
	}{
		"a whole chain":        {issue(t, broker, middle, p256), []*issued{middle, root}, ""},
		"a self-signed one":    {selfSigned, []*issued{selfSigned}, ""},
		"only an intermediate": {issue(t, broker, middle, p256), []*issued{middle}, "no root certificate"},
		"another root":         {issue(t, broker, middle, p256), []*issued{middle, plain}, "with its root"},
		"no key usage":         {issue(t, broker, plain, p256), []*issued{plain}, "keyUsage=keyCertSign"},
		"no signatures":        {issue(t, onlyEncrypts, root, p256), []*issued{root}, "digitalSignature"},
		"a small key":          {issue(t, broker, root, elliptic.P224()), []*issued{root}, "fewer than 256 bits"},
		"no identifier":        {issue(t, broker, &issued{&withoutID, unnamed.key}, p256), []*issued{unnamed}, "authorityKeyIdentifier"},
	} {
		var file []byte
		for _, trusted := range c.trusted {
			file = append(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: trusted.certificate.Raw})...)
		}

		authorities, err := parseAuthorities(file)
		if err == nil {
			pair := tls.Certificate{Certificate: [][]byte{c.leaf.certificate.Raw}, Leaf: c.leaf.certificate}
			err = verifier{authorities: authorities, now: today}.verify(pair, []string{"broker"})
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
