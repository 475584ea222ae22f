package server

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// maxLoginBytes bounds all frames of one login together.
	maxLoginBytes = 512 << 10
	// maxTokenBytes bounds one SASL message.
	maxTokenBytes = 64 << 10
	// maxTicketBytes replaces it for GSSAPI. A ticket of Active Directory lists the user's groups in up to 64 KiB, and a
	// client that delegates sends two.
	maxTicketBytes = 256 << 10
	// maxVersionRequests bounds the ApiVersions requests before a login, whose responses are many times their size. A
	// client needs more than one only to find a version that is served.
	maxVersionRequests = 8
)

// errLoginEnded closes a connection after its remaining responses. The reason has been reported.
var errLoginEnded = errors.New("login ended")

// errOtherGroups closes a connection without an error code. Its caller cannot change, so the client must connect again.
var errOtherGroups = fmt.Errorf("%w on this connection: the user's groups have changed", security.ErrUnavailable)

// login is the state of a connection's authentication. Only the reading goroutine uses it.
type login struct {
	timer *time.Timer // closes the connection unless the first login completes

	inHandshake atomic.Bool       // The timer reads it.
	pending     bool              // a SASL login or re-authentication must complete before other requests
	received    int               // bytes of frames while pending
	versions    int               // ApiVersions requests while pending
	mechanism   string            // chosen by the first SaslHandshake
	exchange    security.Exchange // not nil between SaslHandshake and the outcome
}

// startLogin applies the limits of a connection that has not logged in. The caller calls stop when it stops reading.
func (c *conn) startLogin() (stop func()) {
	if c.listener.TLS == nil && !c.listener.usesSASL() {
		return func() {}
	}
	c.login.pending = c.listener.usesSASL()
	c.login.inHandshake.Store(c.listener.TLS != nil)
	c.login.timer = time.AfterFunc(c.srv.set.LoginTimeout, func() {
		if !c.login.inHandshake.Load() { // A handshake reports its own failure.
			c.reportLogin(security.NoMechanism, &security.LoginError{Reason: "the login timed out"})
		}
		c.close()
	})
	return func() { c.login.timer.Stop() }
}

func (c *conn) maxFrameBytes() int {
	if c.login.pending {
		return min(maxLoginBytes-c.login.received, c.srv.set.MaxRequestBytes)
	}
	return c.srv.set.MaxRequestBytes
}

func (l *login) maxMessageBytes() int {
	if l.mechanism == security.GSSAPIMechanism {
		return maxTicketBytes
	}
	return maxTokenBytes
}

// startSession completes a login and returns the session's lifetime, which is 0 if it has no limit (KIP-368).
func (c *conn) startSession(id security.Identity) (time.Duration, error) {
	switch previous := c.session.Load(); {
	case previous == nil:
		c.info.Caller.Principal = id.Principal
	case previous.Principal.Name() != id.Principal.Name():
		return 0, &security.LoginError{User: id.Principal.Name(), Reason: "re-authentication must not change the user"}
	case previous.Principal != id.Principal:
		return 0, errOtherGroups
	}
	now := c.srv.now()
	lifetime := c.srv.set.MaxSession
	left := max(id.Expires.Sub(now), time.Millisecond)
	if !id.Expires.IsZero() && (lifetime == 0 || left < lifetime) {
		lifetime = left
	}
	if lifetime > 0 {
		id.Expires = now.Add(lifetime)
	}
	c.session.Store(&id)
	c.login.timer.Stop()
	c.login.pending = false
	c.login.received = 0
	c.login.exchange = nil
	c.reportLogin(c.login.mechanism, nil)
	return lifetime, nil
}

// revoked reports whether the connection's login no longer holds. Any goroutine may call it.
func (c *conn) revoked() bool {
	id := c.session.Load()
	return id != nil && id.Revoked != nil && id.Revoked()
}

// checkSession ends a connection that may send no more requests. As in Kafka, an expired session stays open until it is
// used, because clients re-authenticate only when they have something to send.
func (c *conn) checkSession(now time.Time) error {
	var reason string
	switch id := c.session.Load(); {
	case c.revoked():
		reason = "user_deleted"
	case !id.Expires.IsZero() && now.After(id.Expires):
		reason = "session_expired"
	default:
		return nil
	}
	c.srv.metrics.Failure("connection", reason)
	c.log().Info("closing connection", "reason", reason, "user", c.info.Caller.Principal.Name())
	return errLoginEnded
}

// failLogin reports a failed login and delays the response, so that guessing is slow.
func (c *conn) failLogin(err error) error {
	if c.info.Draining.Err() == nil {
		c.reportLogin(cmp.Or(c.login.mechanism, security.NoMechanism), err)
	}
	wait.Sleep(c.info.Draining, c.srv.set.FailedLoginDelay)
	return errLoginEnded
}
