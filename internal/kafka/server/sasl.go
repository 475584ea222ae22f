package server

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security"
)

// serveSASL serves a request on a listener with SASL. Before the login only ApiVersions reaches the handler.
func (c *conn) serveSASL(req *Request, slot *responseSlot) error {
	var resp Response
	var err error
	switch key := kmsg.Key(req.Key); {
	case key == kmsg.SASLHandshake && c.acceptsHandshake(req.Version):
		resp, err = c.saslHandshake(req)
	case key == kmsg.SASLAuthenticate && c.login.exchange != nil:
		resp, err = c.saslAuthenticate(req)
	case key == kmsg.ApiVersions && c.login.exchange == nil && c.login.pending && c.login.versions < maxVersionRequests:
		c.login.versions++
		c.srv.handler.Serve(c.ctx, req, slot.reply)
		return nil
	case c.login.pending:
		req.Free()
		err = c.failLogin(&security.LoginError{Reason: "unexpected " + key.Name() + " request before the login"})
	default:
		if err = c.checkSession(slot.began); err == nil {
			c.srv.handler.Serve(c.ctx, req, slot.reply)
			return nil
		}
	}
	slot.reply(resp, nil)
	if err == nil && req.Key == kmsg.SASLHandshake.Int16() && req.Version == 0 {
		return c.exchangeRawTokens()
	}
	return err
}

// acceptsHandshake reports whether a SaslHandshake starts a login. As in Kafka, only a session that expires can be
// renewed.
func (c *conn) acceptsHandshake(version int16) bool {
	id := c.session.Load()
	mayRenew := id != nil && !id.Expires.IsZero() && version > 0
	return c.login.exchange == nil && (id == nil || mayRenew)
}

// decodeSASL decodes a request and frees its share of the budgets, since a login may wait.
func (c *conn) decodeSASL(req *Request, into kmsg.Request, maxVersion int16) error {
	defer req.Free()
	into.SetVersion(req.Version)
	if req.Version < 0 || req.Version > maxVersion || len(req.Body) > c.login.maxMessageBytes() ||
		into.ReadFrom(bytes.Clone(req.Body)) != nil {
		return &security.LoginError{Reason: "malformed or oversized " + kmsg.NameForKey(req.Key) + " request"}
	}
	return nil
}

func (c *conn) saslHandshake(req *Request) (Response, error) {
	var body kmsg.SASLHandshakeRequest
	if err := c.decodeSASL(req, &body, 1); err != nil {
		return nil, c.failLogin(err)
	}
	c.login.pending = true
	resp := &kmsg.SASLHandshakeResponse{Version: req.Version}
	previous := c.login.mechanism
	for _, m := range c.listener.Mechanisms {
		if previous != "" && m.Name != previous { // re-authentication must not change the mechanism
			continue
		}
		resp.SupportedMechanisms = append(resp.SupportedMechanisms, m.Name)
		if m.Name == body.Mechanism {
			c.login.mechanism, c.login.exchange = m.Name, m.Start()
		}
	}
	if c.login.exchange == nil {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		return saslResponse{resp, true}, c.failLogin(&security.LoginError{
			Reason: fmt.Sprintf("the mechanism %.20q is not offered",
				body.Mechanism)})
	}
	return saslResponse{Response: resp}, nil
}

func (c *conn) saslAuthenticate(req *Request) (Response, error) {
	var body kmsg.SASLAuthenticateRequest
	if err := c.decodeSASL(req, &body, 2); err != nil {
		return nil, c.failLogin(err)
	}
	resp := &kmsg.SASLAuthenticateResponse{Version: req.Version}
	reply, lifetime, err := c.step(body.SASLAuthBytes)
	switch {
	case errors.Is(err, security.ErrUnavailable): // clients retry after a disconnect, but not after an error code
		return nil, c.failLogin(err)
	case err != nil:
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(c.rejection())
		return saslResponse{resp, true}, c.failLogin(err)
	}
	resp.SASLAuthBytes = reply
	resp.SessionLifetimeMillis = lifetime.Milliseconds()
	return saslResponse{Response: resp}, nil
}

// rejection is Kafka's message for invalid credentials. It does not depend on the cause.
func (c *conn) rejection() string {
	if c.login.mechanism == "PLAIN" {
		return "Authentication failed: Invalid username or password"
	}
	phase := "authentication"
	if c.session.Load() != nil {
		phase = "re-authentication"
	}
	return "Authentication failed during " + phase + " due to invalid credentials with SASL mechanism " +
		c.login.mechanism
}

// step passes a message to the mechanism and starts the session if that completes the login.
func (c *conn) step(message []byte) (reply []byte, lifetime time.Duration, err error) {
	reply, id, err := c.login.exchange.Step(c.info.Draining, message)
	if err == nil && id != nil {
		lifetime, err = c.startSession(*id)
	}
	return reply, lifetime, err
}

// exchangeRawTokens completes a login after SaslHandshake version 0, whose messages have a size prefix but no header.
func (c *conn) exchangeRawTokens() error {
	for c.login.pending {
		c.responses.flush()
		var size uint32
		if err := binary.Read(c.in, binary.BigEndian, &size); err != nil {
			return c.readError(err)
		}
		if size > uint32(min(c.login.maxMessageBytes(), c.maxFrameBytes())) {
			return c.failLogin(&security.LoginError{Reason: "oversized SASL message"})
		}
		frame, lease, err := c.readFrame(int(size))
		if err != nil {
			return c.readError(err)
		}
		message := frame.Bytes() // never released, since the mechanism may keep it
		c.srv.pending.release(len(message))
		lease.Release()
		began := c.srv.now()
		reply, _, err := c.step(message)
		if err != nil {
			return c.failLogin(err)
		}
		if !c.login.pending && c.login.mechanism == security.GSSAPIMechanism {
			return nil // The client has the last word, and would take an empty reply for its next response.
		}
		c.responses.push(&Request{Key: kmsg.SASLAuthenticate.Int16()}, 0, Lease{}, began).reply(rawToken(reply), nil)
	}
	return nil
}

// rawToken is a Response that is written without a correlation id.
type rawToken []byte

func (t rawToken) AppendTo(dst []byte) []byte { return append(dst, t...) }

type saslResponse struct {
	kmsg.Response
	failed bool
}

func (r saslResponse) Failed() bool { return r.failed }

func (r saslResponse) AppendTo(dst []byte) []byte {
	if r.IsFlexible() {
		dst = append(dst, 0) // the header's tagged fields
	}
	return r.Response.AppendTo(dst)
}
