package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync/atomic"
)

// Server is a listener's TLS configuration. Reload replaces it for new connections.
type Server struct {
	files      Files
	clientAuth tls.ClientAuthType
	loaded     contents
	current    atomic.Pointer[tls.Config]
}

// NewServer loads the files. With Trust, clients are asked for a certificate; requireClientCert rejects those without one.
func NewServer(f Files, requireClientCert bool) (*Server, error) {
	s := &Server{files: f}
	switch {
	case f.Cert == "":
		return nil, errors.New("a TLS listener needs a certificate")
	case requireClientCert && f.Trust == "": // crypto/tls would accept any publicly issued certificate
		return nil, errors.New("client certificates need trusted authorities")
	case requireClientCert:
		s.clientAuth = tls.RequireAndVerifyClientCert
	case f.Trust != "":
		s.clientAuth = tls.VerifyClientCertIfGiven
	}
	if _, err := s.Reload(); err != nil {
		return nil, err
	}
	return s, nil
}

// Config returns a configuration that follows reloads.
func (s *Server) Config() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.current.Load(), nil }}
}

// Leaf returns the certificate in use.
func (s *Server) Leaf() *x509.Certificate { return s.current.Load().Certificates[0].Leaf }

// Reload reads the files again. It compares contents, so it also notices a swapped symbolic link. After an error the
// previous configuration stays in use. Only one goroutine may call it.
func (s *Server) Reload() (changed bool, err error) {
	c, err := s.files.read()
	if err != nil {
		return false, err
	}
	if c == s.loaded && s.current.Load() != nil {
		return false, nil
	}
	config, err := s.files.parse(c)
	if err != nil {
		return false, err
	}
	config.ClientAuth, config.ClientCAs = s.clientAuth, config.RootCAs
	config.SessionTicketsDisabled = true // a resumed session would outlive the certificates it was made with
	config.DynamicRecordSizingDisabled = true
	s.loaded = c
	s.current.Store(config)
	return true, nil
}
