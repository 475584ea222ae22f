package clientconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

const jksMagic = "\xfe\xed\xfe\xed"

// storeToPEM converts a key store or trust store. It goes by the content, because keytool writes PKCS #12 even into
// files that are named and configured as JKS.
func storeToPEM(data []byte, storePassword, keyPassword string) ([]byte, error) {
	switch {
	case bytes.HasPrefix(data, []byte(jksMagic)):
		return jksToPEM(data, storePassword, keyPassword)
	case bytes.Contains(data, []byte("-----BEGIN ")):
		return data, nil
	}
	return pkcs12ToPEM(data, storePassword)
}

// jksToPEM returns the first private key with its chain or, without a key password, the trusted certificates.
func jksToPEM(data []byte, storePassword, keyPassword string) (out []byte, err error) {
	store := keystore.New(keystore.WithOrderedAliases())
	if err := store.Load(bytes.NewReader(data), []byte(storePassword)); err != nil {
		return nil, fmt.Errorf("read JKS store (check its password): %w", err)
	}
	for _, alias := range store.Aliases() {
		if keyPassword != "" && store.IsPrivateKeyEntry(alias) {
			entry, err := store.GetPrivateKeyEntry(alias, []byte(keyPassword))
			if err != nil {
				return nil, fmt.Errorf("read key %s (check its password): %w", alias, err)
			}
			out = appendPEM(nil, "PRIVATE KEY", entry.PrivateKey)
			for _, cert := range entry.CertificateChain {
				out = appendPEM(out, "CERTIFICATE", cert.Content)
			}
			return out, nil
		}
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			out = appendPEM(out, "CERTIFICATE", entry.Certificate.Content)
		}
	}
	return out, nil
}

func pkcs12ToPEM(data []byte, password string) (out []byte, err error) {
	certs, err := pkcs12.DecodeTrustStore(data, password)
	if err != nil {
		key, leaf, chain, err := pkcs12.DecodeChain(data, password)
		if err != nil {
			return nil, fmt.Errorf("the file is neither PEM nor JKS, and cannot be read as PKCS #12: %w", err)
		}
		der, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			return nil, err
		}
		out = appendPEM(nil, "PRIVATE KEY", der)
		certs = append([]*x509.Certificate{leaf}, chain...)
	}
	for _, cert := range certs {
		out = appendPEM(out, "CERTIFICATE", cert.Raw)
	}
	return out, nil
}

func appendPEM(dst []byte, kind string, der []byte) []byte {
	return append(dst, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
}
