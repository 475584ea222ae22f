package load

import (
	"crypto/tls"
	"crypto/x509"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Access is how a client gets into a broker. The zero value has neither TLS nor a login.
type Access struct {
	Certificate string `json:"certificate"` // PEM file to trust
	User        string `json:"user"`        // for SCRAM
	Password    string `json:"password"`
}

// NewClient connects to a broker.
func (a Access) NewClient(address string, opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append(opts, kgo.SeedBrokers(address))
	if a.Certificate != "" {
		trusted, err := os.ReadFile(a.Certificate)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(trusted)
		opts = append(opts, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	if a.User != "" {
		opts = append(opts, kgo.SASL(scram.Auth{User: a.User, Pass: a.Password}.AsSha256Mechanism()))
	}
	return kgo.NewClient(opts...)
}
