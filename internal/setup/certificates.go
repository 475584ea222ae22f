package setup

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security/authority"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
)

// OwnCertificates names the user's PEM files. There is one certificate for all machines, or one for each.
type OwnCertificates struct {
	Certificates, Keys []string
	Authority          string // empty if the system trusts it
}

// loopbackNames let a command on a broker's own machine connect without knowing its name.
var loopbackNames = []string{"localhost", "127.0.0.1", "::1"}

// certifier returns a machine's TLS files, and notes in m where its settings find them.
type certifier func(m *machine, names []string) ([]File, error)

// chooseCertificates adds the administrator's TLS files to the plan.
func (p *Plan) chooseCertificates(o *Options) (certifier, error) {
	// The administrator of a server need not be the user who owns the folder admin.
	p.TrustFile = trustFile
	if o.Kind == Cluster {
		p.TrustFile = authorityFile
	}

	own := o.Certificates
	if len(own.Certificates) == 0 && len(own.Keys) == 0 && own.Authority == "" {
		return p.newAuthority(o.Now)
	}
	return p.useCertificates(o)
}

func (p *Plan) newAuthority(now time.Time) (certifier, error) {
	signer, files, err := authority.New(now)
	if err != nil {
		return nil, err
	}
	p.Expires = now.Add(authority.Lifetime)
	p.Files = append(p.Files, File{authorityFile, files.Certificate, Everyone}, File{authorityKeyFile, files.Key, Administrator})

	return func(m *machine, names []string) ([]File, error) {
		pair, err := signer.Issue(slices.Concat(names, loopbackNames), now)
		return append(m.keep(pair), File{trustFile, files.Certificate, Everyone}), err
	}, nil
}

// keep puts a certificate and its key into a machine's folder.
func (m *machine) keep(pair authority.Pair) []File {
	m.certFile = certificateFile
	m.keyFile = keyFile
	return []File{{certificateFile, pair.Certificate, Everyone}, {keyFile, pair.Key, Broker}}
}

func (p *Plan) useCertificates(o *Options) (certifier, error) {
	own := o.Certificates
	count := len(own.Certificates)
	if count != len(own.Keys) || (count != 1 && count != len(o.machineNames())) {
		return nil, errors.New("give --cert-file and --key-file once each, or for a cluster once for every machine")
	}
	authorities, trust, err := p.useAuthority(o)
	if err != nil {
		return nil, err
	}

	return func(m *machine, names []string) ([]File, error) {
		certPath := own.Certificates[m.id%count]
		keyPath := own.Keys[m.id%count]
		pair, err := readCertificate(certPath, keyPath, names, verifier{authorities: authorities, now: o.Now})
		if err != nil {
			return nil, fmt.Errorf("certificate %s: %w", certPath, err)
		}
		if o.Kind == Cluster {
			return append(m.keep(pair), trust...), nil
		}

		// The files stay where the user's tools renew them.
		var certErr, keyErr error
		m.certFile, certErr = absolutePath(certPath)
		m.keyFile, keyErr = absolutePath(keyPath)
		return trust, errors.Join(certErr, keyErr)
	}, nil
}

// useAuthority returns the user's authorities, and their file for each machine. Both are nil for the system's authorities.
func (p *Plan) useAuthority(o *Options) ([]*x509.Certificate, []File, error) {
	path := o.Certificates.Authority
	if path == "" {
		p.TrustFile = ""
		return nil, nil, nil
	}

	data, err := secretfile.Read(path)
	if err != nil {
		return nil, nil, err
	}
	data = authority.OnlyCertificates(data)
	authorities, err := parseAuthorities(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s %w", path, err)
	}

	p.Files = append(p.Files, File{authorityFile, data, Everyone})
	return authorities, []File{{trustFile, data, Everyone}}, nil
}

// readCertificate fails unless a client would accept the certificate for each of the names.
func readCertificate(certPath, keyPath string, names []string, v verifier) (authority.Pair, error) {
	chain, certErr := secretfile.Read(certPath)
	key, keyErr := secretfile.Read(keyPath)
	if err := errors.Join(certErr, keyErr); err != nil {
		return authority.Pair{}, err
	}
	pair, err := tlsconfig.KeyPair(chain, key, "")
	if err != nil {
		return authority.Pair{}, err
	}

	// The certificate's file may have the key too, and its copy is public.
	return authority.Pair{Certificate: authority.OnlyCertificates(chain), Key: key}, v.verify(pair, names)
}
