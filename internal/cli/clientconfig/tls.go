package clientconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"

	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
)

func (p Properties) tlsConfig() (*tls.Config, error) {
	roots, err := p.authorities()
	if err != nil {
		return nil, fmt.Errorf("load trusted certificates: %w", err)
	}
	certificates, err := p.certificates()
	if err != nil {
		return nil, fmt.Errorf("load client certificate: %w", err)
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: certificates}
	if algorithm, set := p["ssl.endpoint.identification.algorithm"]; set && (algorithm == "" || algorithm == "none") {
		ignoreHostName(config)
	}
	return config, nil
}

// ignoreHostName replaces the built-in verification with one that checks only the chain.
func ignoreHostName(config *tls.Config) {
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(options)
		return err
	}
}

// authorities returns nil for the system's authorities.
func (p Properties) authorities() (*x509.CertPool, error) {
	data, err := fileOrInline(cmp.Or(p["ssl.ca.location"], p["ssl.truststore.location"]),
		cmp.Or(p["ssl.ca.pem"], p["ssl.truststore.certificates"]))
	if err != nil || data == nil {
		return nil, err
	}
	data, err = storeToPEM(data, p["ssl.truststore.password"], "")
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(data) {
		return nil, errors.New("found no certificate")
	}
	return pool, nil
}

func (p Properties) certificates() ([]tls.Certificate, error) {
	chain, err := fileOrInline(cmp.Or(p["ssl.certificate.location"], p["ssl.keystore.location"]),
		cmp.Or(p["ssl.certificate.pem"], p["ssl.keystore.certificate.chain"]))
	if err != nil {
		return nil, err
	}
	key, err := fileOrInline(p["ssl.key.location"], cmp.Or(p["ssl.key.pem"], p["ssl.keystore.key"]))
	if err != nil {
		return nil, err
	}
	if chain == nil && key == nil {
		return nil, nil
	}
	keyPassword := cmp.Or(p["ssl.key.password"], p["ssl.keystore.password"])
	if key == nil {
		chain, err = storeToPEM(chain, p["ssl.keystore.password"], keyPassword)
		if err != nil {
			return nil, err
		}
		key = chain
	}
	pair, err := tlsconfig.KeyPair(chain, key, keyPassword)
	return []tls.Certificate{pair}, err
}

var pemBoundary = regexp.MustCompile(`\s*(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*`)

// fileOrInline returns nil if both are empty. Inline PEM loses its line breaks in a properties file, so they are
// restored.
func fileOrInline(path, inline string) ([]byte, error) {
	switch {
	case path != "":
		return secretfile.Read(path)
	case inline != "":
		return []byte(pemBoundary.ReplaceAllString(inline, "\n$1\n")), nil
	}
	return nil, nil
}
