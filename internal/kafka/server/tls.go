package server

import (
	"errors"
	"io"
	"syscall"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/netio"
)

// handshake completes the TLS handshake, if the listener has one. Without SASL, that is the login.
func (c *conn) handshake() error {
	t, ok := c.nc.(*netio.TLS)
	if !ok {
		return nil
	}
	if err := t.Handshake(); err != nil {
		// Health checks connect and leave without sending anything.
		if c.info.Draining.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
			c.reportLogin(security.TLSMechanism, security.HandshakeFailure(err.Error()))
		}
		return errLoginEnded
	}
	c.login.inHandshake.Store(false)

	if c.listener.usesSASL() {
		return nil
	}
	if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
		var err error
		c.info.Caller.Principal, err = security.FromCertificate(chains[0][0], c.listener.SubjectRules)
		c.reportLogin(security.TLSMechanism, err)
		if err != nil {
			return errLoginEnded
		}
	}
	c.login.timer.Stop()
	return nil
}
