package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/config/mapping"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/sasl"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Logins authenticates clients by password or by certificate. A nil Logins makes them all anonymous.
type Logins struct {
	Users              func() *users.Store // called only when the broker is ready
	RequireCertificate bool                // in addition to a password
	SubjectRules       mapping.SubjectRules
	FailureDelay       time.Duration
	OnLogin            func(security.Attempt) // must not block
}

func (l *Logins) logIn(w *wire, user string) (*security.Identity, error) {
	if l == nil {
		return &security.Identity{}, nil
	}

	mechanism, identity, err := l.check(w, user)
	if errors.Is(err, errClientGone) { // psql leaves to ask for the password, and connects again.
		return nil, err
	}
	l.record(w, mechanism, identity, err)
	if err == nil {
		return identity, nil
	}

	wait.Sleep(w.ctx, l.FailureDelay)
	switch {
	case errors.Is(err, security.ErrUnavailable):
		return nil, sqlstate.New(sqlstate.CannotConnectNow, "%v: try again later", security.ErrUnavailable)
	case errors.Is(err, errNoCertificate):
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "connection requires a valid client certificate")
	}
	return nil, sqlstate.New(sqlstate.InvalidPassword, "password authentication failed for user %.255q", user)
}

func (l *Logins) record(w *wire, mechanism string, identity *security.Identity, err error) {
	if l == nil {
		return
	}
	attempt := security.Attempt{Listener: ListenerName, Mechanism: mechanism, Remote: w.socket.RemoteAddr().String(), Err: err}
	if err == nil {
		attempt.Principal = identity.Principal
	}
	l.OnLogin(attempt)
}

var (
	errNoCertificate = &security.LoginError{Reason: "the client sent no certificate"}
	errMalformed     = &security.LoginError{Reason: "malformed login message"}
)

// check chooses the mechanism. A certificate is enough if it names the user.
func (l *Logins) check(w *wire, user string) (mechanism string, identity *security.Identity, err error) {
	encrypted, isEncrypted := w.socket.(*tls.Conn)
	var chains [][]*x509.Certificate
	if isEncrypted {
		chains = encrypted.ConnectionState().VerifiedChains
	}

	if len(chains) > 0 {
		principal, err := security.FromCertificate(chains[0][0], l.SubjectRules)
		if err == nil && principal.Name() == user {
			return security.TLSMechanism, &security.Identity{Principal: principal}, nil
		}
	} else if l.RequireCertificate {
		return security.TLSMechanism, nil, errNoCertificate
	}

	// PostgreSQL's clients know only SCRAM-SHA-256, and a user may have only a verifier for SCRAM-SHA-512.
	if isEncrypted && l.Users().Lacks(user, users.SHA256) {
		identity, err = l.checkPassword(w, user)
		return sasl.PlainName, identity, err
	}
	identity, err = l.checkSCRAM(w, user)
	return users.SHA256.String(), identity, err
}

func (l *Logins) checkPassword(w *wire, user string) (*security.Identity, error) {
	var response pgproto3.PasswordMessage
	if err := ask(w, &pgproto3.AuthenticationCleartextPassword{}, &response); err != nil {
		return nil, err
	}
	return l.Users().CheckPassword(w.ctx, user, response.Password)
}

func (l *Logins) checkSCRAM(w *wire, user string) (*security.Identity, error) {
	mechanism := users.SHA256.String()
	var first pgproto3.SASLInitialResponse
	if err := ask(w, &pgproto3.AuthenticationSASL{AuthMechanisms: []string{mechanism}}, &first); err != nil {
		return nil, err
	}
	if first.AuthMechanism != mechanism {
		return nil, errMalformed
	}

	exchange := sasl.SCRAMFor(user, users.SHA256, l.Users())
	challenge, _, err := exchange.Step(w.ctx, first.Data)
	if err != nil {
		return nil, err
	}
	var proof pgproto3.SASLResponse
	if err := ask(w, &pgproto3.AuthenticationSASLContinue{Data: challenge}, &proof); err != nil {
		return nil, err
	}

	signature, identity, err := exchange.Step(w.ctx, proof.Data)
	if err != nil {
		return nil, err
	}
	w.send(&pgproto3.AuthenticationSASLFinal{Data: signature})
	return identity, nil
}

// ask sends one step of a login, and reads the client's response.
func ask(w *wire, request pgproto3.BackendMessage, response pgproto3.FrontendMessage) error {
	w.send(request)
	w.flush()

	kind, length, err := w.readHeader()
	switch {
	case errors.Is(err, errClientGone), kind == 'X':
		return errClientGone
	case err != nil, kind != 'p', length > maxLoginBytes:
		return errMalformed
	}

	body, err := w.readBody(length)
	if err == nil && response.Decode(body) != nil {
		return errMalformed
	}
	return err
}

func isRevoked(identity *security.Identity) bool {
	return (identity.Revoked != nil && identity.Revoked()) || (identity.PasswordChanged != nil && identity.PasswordChanged())
}
