package security

import (
	"context"
	"errors"
	"strings"
	"time"
)

// Identity is the result of a login.
type Identity struct {
	Principal Principal
	// Expires is when the credential ends; zero if it does not.
	Expires time.Time
	// PasswordID identifies the personal password of the login, if it has used one.
	PasswordID string
	// Revoked reports, from memory, whether the login no longer holds: the user was deleted or suspended, its groups have
	// changed, or the personal password has ended. It is nil if that cannot happen.
	Revoked func() bool
	// PasswordChanged reports, from memory, whether the password of the login is no longer valid. It is nil for a login
	// without a password.
	PasswordChanged func() bool
	// IssueToken returns an access token for the HTTP port. It is set after a login by plain password or by such a token.
	IssueToken func(lifetime time.Duration) (string, error)
	// StartSession returns the token of a console session. It is set after a login by the user's own password.
	StartSession func(lifetime time.Duration) (string, error)
}

// LoginError rejects credentials. It holds no secret. It is meant for the log: clients must not learn the reason.
type LoginError struct {
	User   string // as the client claimed; may be empty
	Reason string
	// MayBeSecret means that User is not known to be a user's name. It could be a password in the wrong field.
	MayBeSecret bool
}

func (e *LoginError) Error() string { return e.Reason }

// HandshakeError is a TLS handshake that failed before the client could try to log in, as when it does not trust the
// server's certificate, or speaks another protocol.
type HandshakeError struct{ Reason string }

func (e *HandshakeError) Error() string { return e.Reason }

// HandshakeFailure returns the error of an Attempt whose TLS handshake has failed. It is a *LoginError only if the
// server has rejected a client's certificate. It takes the text of crypto/tls's error, since net/http reports no more.
func HandshakeFailure(reason string) error {
	if strings.HasPrefix(reason, "tls: failed to verify certificate") {
		return &LoginError{Reason: reason}
	}
	return &HandshakeError{Reason: reason}
}

// ErrUnavailable means that credentials cannot be checked at the moment. The client should try again.
var ErrUnavailable = errors.New("credentials cannot be checked")

// Attempt describes a finished login, or a failed TLS handshake, for the log and the metrics.
type Attempt struct {
	Listener  string
	Mechanism string // from a fixed set, never a client's text
	Remote    string
	Principal Principal
	Err       error // nil if the login succeeded
}

// Exchange is the server's side of one SASL login.
type Exchange interface {
	// Step processes a client message and returns the reply. The login is complete when it returns an identity. Its errors
	// are *LoginError and ErrUnavailable. It sends no Redis command and does not keep message.
	Step(ctx context.Context, message []byte) (reply []byte, id *Identity, err error)
}

// Mechanism is a SASL mechanism.
type Mechanism struct {
	Name  string
	Start func() Exchange
}

// GSSAPIMechanism is the name of the SASL mechanism for Kerberos.
const GSSAPIMechanism = "GSSAPI"

// The mechanisms of attempts that involve no SASL mechanism or HTTP scheme.
const (
	TLSMechanism = "TLS"
	NoMechanism  = "none" // the client chose no enabled mechanism
)
