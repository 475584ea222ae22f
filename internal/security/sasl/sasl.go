// Package sasl implements the server's side of SCRAM, PLAIN and OAUTHBEARER.
package sasl

import (
	"context"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/security"
)

// The names of the mechanisms other than SCRAM.
const (
	PlainName       = "PLAIN"
	OAuthBearerName = "OAUTHBEARER"
)

// errMalformed does not quote the message, which may hold a secret.
var errMalformed = &security.LoginError{Reason: "malformed SASL message"}

// singleStep is a mechanism in which the client sends one message.
type singleStep func(ctx context.Context, message string) (*security.Identity, error)

func (f singleStep) Step(ctx context.Context, message []byte) ([]byte, *security.Identity, error) {
	id, err := f(ctx, string(message))
	return nil, id, err
}

func (f singleStep) named(name string) security.Mechanism {
	return security.Mechanism{Name: name, Start: func() security.Exchange { return f }}
}

// checkAuthorizationID rejects a client that asks to act as another user.
func checkAuthorizationID(requested, user string) error {
	if requested != "" && requested != user {
		return &security.LoginError{User: user, Reason: "the authorization id differs from the user", MayBeSecret: true}
	}
	return nil
}

// Plain returns the mechanism of RFC 4616.
func Plain(check func(ctx context.Context, user, password string) (*security.Identity, error)) security.Mechanism {
	return singleStep(func(ctx context.Context, message string) (*security.Identity, error) {
		parts := strings.SplitN(message, "\x00", 4)
		if len(parts) != 3 || parts[1] == "" || parts[2] == "" {
			return nil, errMalformed
		}
		user := strings.Clone(parts[1]) // the session must not keep the password in memory
		if err := checkAuthorizationID(parts[0], user); err != nil {
			return nil, err
		}
		return check(ctx, user, parts[2])
	}).named(PlainName)
}

// OAuthBearer returns the mechanism of RFC 7628. It ignores extensions, and fails without the RFC's error challenge, which
// some clients report as a protocol violation.
func OAuthBearer(verify func(ctx context.Context, token string) (*security.Identity, error)) security.Mechanism {
	return singleStep(func(ctx context.Context, message string) (*security.Identity, error) {
		m := bearerMessage.FindStringSubmatch(message)
		if m == nil {
			return nil, errMalformed
		}
		id, err := verify(ctx, m[2])
		if err != nil {
			return nil, err
		}
		if err := checkAuthorizationID(nameUnescaper.Replace(m[1]), id.Principal.Name()); err != nil {
			return nil, err
		}
		return id, nil
	}).named(OAuthBearerName)
}

var (
	// bearerMessage captures the authorization id and the token.
	bearerMessage = regexp.MustCompile(`^n,(?:a=([^,\x01]*))?,\x01(?:[^\x01]+\x01)*?auth=(?i:bearer) +([^\x01]+)\x01(?:[^\x01]*\x01)+$`)
	nameUnescaper = strings.NewReplacer("=2C", ",", "=3D", "=")
)
