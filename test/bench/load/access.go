package load

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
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
		config, err := a.tlsConfig()
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.DialTLSConfig(config))
	}
	if a.User != "" {
		opts = append(opts, kgo.SASL(scram.Auth{User: a.User, Pass: a.Password}.AsSha256Mechanism()))
	}
	return kgo.NewClient(opts...)
}

// Get requests a page of korvet's HTTP port, on a connection that ends with the response.
func (a Access) Get(ctx context.Context, url string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	if a.User != "" {
		request.SetBasicAuth(a.User, a.Password)
	}

	transport := &http.Transport{DisableKeepAlives: true}
	if a.Certificate != "" {
		transport.TLSClientConfig, err = a.tlsConfig()
		if err != nil {
			return nil, err
		}
	}
	return transport.RoundTrip(request)
}

// KcatArguments give kcat this access. A login needs TLS.
func (a Access) KcatArguments() []string {
	if a.Certificate == "" {
		return nil
	}

	arguments := []string{"-X", "ssl.ca.location=" + a.Certificate}
	if a.User == "" {
		return append(arguments, "-X", "security.protocol=ssl")
	}
	return append(arguments, "-X", "security.protocol=sasl_ssl", "-X", "sasl.mechanism=SCRAM-SHA-256",
		"-X", "sasl.username="+a.User, "-X", "sasl.password="+a.Password)
}

func (a Access) tlsConfig() (*tls.Config, error) {
	trusted, err := os.ReadFile(a.Certificate)
	if err != nil {
		return nil, err
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(trusted)
	return &tls.Config{RootCAs: roots}, nil
}
