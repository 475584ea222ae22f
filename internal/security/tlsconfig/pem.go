// Package tlsconfig builds TLS configurations from PEM files and reloads them when the files change.
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/youmark/pkcs8"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// Files names the PEM files of one side of a connection.
type Files struct {
	Cert, Key   string // own certificate chain and private key
	KeyPassword string // of an encrypted key
	Trust       string // authorities that the peer's certificate is verified against
}

// contents holds what Files names.
type contents struct{ cert, key, trust string }

func (f Files) read() (c contents, err error) {
	read := func(path string) string {
		var data []byte
		if path != "" && err == nil {
			data, err = secretfile.Read(path)
		}
		return string(data)
	}
	c = contents{read(f.Cert), read(f.Key), read(f.Trust)}
	return c, err
}

// parse returns a configuration whose RootCAs are the trusted authorities.
func (f Files) parse(c contents) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.Cert != "" || f.Key != "" {
		pair, err := KeyPair([]byte(c.cert), []byte(c.key), f.KeyPassword)
		if err != nil {
			return nil, fmt.Errorf("load certificate %s with key %s: %w", f.Cert, f.Key, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if f.Trust != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(c.trust)) {
			return nil, fmt.Errorf("%s holds no PEM certificate", f.Trust)
		}
	}
	return config, nil
}

// Client returns a client's configuration. Without Trust it uses the system's authorities.
func (f Files) Client() (*tls.Config, error) {
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	return f.parse(c)
}

// KeyPair is tls.X509KeyPair for a key that may be encrypted.
func KeyPair(certPEM, keyPEM []byte, password string) (tls.Certificate, error) {
	for block, rest := pem.Decode(keyPEM); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != encryptedPKCS8 && !strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			continue
		}
		der, err := decrypt(block, password)
		if err != nil {
			return tls.Certificate{}, fmt.Errorf("decrypt private key: %w", err)
		}
		return tls.X509KeyPair(certPEM, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	}
	return tls.X509KeyPair(certPEM, keyPEM)
}

const encryptedPKCS8 = "ENCRYPTED PRIVATE KEY"

func decrypt(block *pem.Block, password string) (der []byte, err error) {
	if password == "" {
		return nil, errors.New("no key password is set")
	}
	if block.Type != encryptedPKCS8 {
		//lint:ignore SA1019 OpenSSL 1.1 writes this format, and a local file offers no padding oracle.
		return x509.DecryptPEMBlock(block, []byte(password))
	}
	defer func() { // pkcs8 passes unchecked lengths to crypto/cipher
		if recover() != nil {
			err = errors.New("the key is damaged")
		}
	}()
	key, err := pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(password))
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKCS8PrivateKey(key)
}
