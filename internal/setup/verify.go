package setup

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

// The smallest keys that OpenSSL's default security level and Java accept, in bits.
const (
	minRSABits   = 2048
	minCurveBits = 256
)

var basicConstraints = asn1.ObjectIdentifier{2, 5, 29, 19}

// verifier checks a broker's certificate as the strictest common clients do. Go accepts more than OpenSSL, which most
// Kafka clients use, and Python since 3.13 also turns on OpenSSL's strict checks.
type verifier struct {
	authorities []*x509.Certificate // nil: the system's
	now         time.Time
}

// parseAuthorities reads the certificates that clients will trust. Its errors follow the file's name.
func parseAuthorities(data []byte) (authorities []*x509.Certificate, _ error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil { // A bundle may have some that Go cannot read.
			authorities = append(authorities, c)
		}
	}

	switch {
	case len(authorities) == 0:
		return nil, errors.New("has no certificate in PEM")
	case !slices.ContainsFunc(authorities, isRoot):
		return nil, errors.New("has no root certificate, and clients that use OpenSSL trust an intermediate authority " +
			"only together with its root: add the root to that file")
	}
	return authorities, nil
}

func isRoot(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

func (v verifier) verify(pair tls.Certificate, names []string) error {
	check, err := v.options(pair.Certificate[1:])
	if err != nil {
		return err
	}

	var chains [][]*x509.Certificate
	for _, check.DNSName = range names {
		chains, err = pair.Leaf.Verify(check)
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			return fmt.Errorf("%w: give that authority's certificate, with its root, in --ca-file", err)
		}
		if err != nil {
			return err
		}
	}

	for _, chain := range chains {
		err = checkChain(chain)
		if err == nil {
			break
		}
	}
	return err
}

// options lets a chain end only at a root, as OpenSSL does. sent are the intermediates in the certificate's file.
func (v verifier) options(sent [][]byte) (x509.VerifyOptions, error) {
	check := x509.VerifyOptions{Intermediates: x509.NewCertPool(), CurrentTime: v.now}
	for _, der := range sent {
		intermediate, err := x509.ParseCertificate(der)
		if err != nil {
			return check, err
		}
		check.Intermediates.AddCert(intermediate)
	}

	if v.authorities != nil {
		check.Roots = x509.NewCertPool()
	}
	for _, c := range v.authorities {
		if isRoot(c) {
			check.Roots.AddCert(c)
		} else {
			check.Intermediates.AddCert(c)
		}
	}
	return check, nil
}

// checkChain takes a verified chain, from the broker's certificate to its root.
func checkChain(chain []*x509.Certificate) error {
	for i, c := range chain {
		flaw := keyFlaw(c)
		switch {
		case flaw != "":
		case i == 0:
			flaw = leafFlaw(c)
		default:
			flaw = authorityFlaw(c)
		}

		isIssued := i < len(chain)-1
		if flaw == "" && isIssued && len(c.AuthorityKeyId) == 0 {
			flaw = "lacks authorityKeyIdentifier, which Python requires"
		}
		if flaw != "" {
			return fmt.Errorf("%q %s: issue it again, or leave out the flags for certificates, and korvet creates them", c.Subject, flaw)
		}
	}
	return nil
}

func keyFlaw(c *x509.Certificate) string {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		if key.N.BitLen() < minRSABits {
			return fmt.Sprintf("has an RSA key of fewer than %d bits, which OpenSSL refuses", minRSABits)
		}
	case *ecdsa.PublicKey:
		if key.Params().BitSize < minCurveBits {
			return fmt.Sprintf("has a curve of fewer than %d bits, which TLS clients refuse", minCurveBits)
		}
	}
	return ""
}

func leafFlaw(c *x509.Certificate) string {
	if c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageDigitalSignature == 0 {
		return "has a keyUsage without digitalSignature, which Java requires"
	}
	return ""
}

func authorityFlaw(c *x509.Certificate) string {
	isCriticalConstraint := func(e pkix.Extension) bool { return e.Id.Equal(basicConstraints) && e.Critical }
	switch {
	case c.KeyUsage&x509.KeyUsageCertSign == 0:
		return "is an authority without keyUsage=keyCertSign, which Python requires"
	case !slices.ContainsFunc(c.Extensions, isCriticalConstraint):
		return "is an authority without basicConstraints=critical,CA:TRUE, which Python requires"
	case len(c.SubjectKeyId) == 0:
		return "is an authority without subjectKeyIdentifier, which Python requires"
	}
	return ""
}
