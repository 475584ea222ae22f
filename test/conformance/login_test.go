package conformance

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// password is that of all users.
const password = "conformance-secret"

// login authenticates with SCRAM-SHA-256.
func (c *conn) login(user string) {
	c.t.Helper()
	mechanism := scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()})
	session, message, err := mechanism.Authenticate(c.t.Context(), c.to.addr)
	for done := false; err == nil && !done; {
		resp := ask[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message})
		if err = kerr.ErrorForCode(resp.ErrorCode); err == nil {
			done, message, err = session.Challenge(resp.SASLAuthBytes)
		}
	}
	if err != nil {
		c.t.Fatalf("log in as %s: %v", user, err)
	}
}
