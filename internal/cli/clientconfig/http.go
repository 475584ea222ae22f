package clientconfig

import (
	"context"
	"errors"
	"net/http"
)

// HasHTTPLogin reports whether the SASL login has a form for HTTP. Beside Kerberos and IAM, that is a user's password.
func (p Properties) HasHTTPLogin() bool {
	user, _ := p.credentials()
	return user != "" || !p.onlyForKafka()
}

// HTTP returns a client with the TLS settings, and a function that adds the SASL login to a request. ctx bounds
// requests to an OAuth provider.
func (p Properties) HTTP(ctx context.Context, protocol Protocol) (*http.Client, func(*http.Request) error, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if protocol.TLS {
		var err error
		transport.TLSClientConfig, err = p.tlsConfig()
		if err != nil {
			return nil, nil, err
		}
	}
	client := &http.Client{Transport: transport}
	if !protocol.SASL || !p.HasHTTPLogin() {
		return client, func(*http.Request) error { return nil }, nil
	}
	if !p.usesOAuth() {
		user, password := p.credentials()
		if user == "" || password == "" {
			return nil, nil, errors.New("the login needs a user name and a password")
		}
		return client, func(r *http.Request) error { r.SetBasicAuth(user, password); return nil }, nil
	}
	login, err := p.oauthLogin(ctx)
	return client, func(r *http.Request) error {
		auth, err := login(r.Context())
		r.Header.Set("Authorization", "Bearer "+auth.Token)
		return err
	}, err
}
