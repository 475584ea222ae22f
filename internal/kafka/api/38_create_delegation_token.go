package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateDelegationToken (key 38), versions 1 to 3 (KIP-48). Delegation tokens are not supported. The response is that
// of a Kafka broker without a token secret key.

func (h *securityHandler) createDelegationToken(c *call, _ *kmsg.CreateDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrCreateDelegationTokenResponse()
	resp.ErrorCode = noTokensCode(c)
	resp.PrincipalType, resp.PrincipalName = "User", c.req.Conn.Caller.Principal.Name()
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = resp.PrincipalType, resp.PrincipalName
	resp.IssueTimestamp = -1
	resp.ExpiryTimestamp = -1
	resp.MaxTimestamp = -1
	return resp
}

func noTokensCode(c *call) int16 {
	if c.req.Conn.Caller.Principal.IsAnonymous() {
		return kerr.DelegationTokenRequestNotAllowed.Code
	}
	return kerr.DelegationTokenAuthDisabled.Code
}
