package api

import "github.com/twmb/franz-go/pkg/kmsg"

// RenewDelegationToken (key 39), versions 1 to 2, responds like a Kafka broker without a token secret key.

func (h *securityHandler) renewDelegationToken(c *call, _ *kmsg.RenewDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrRenewDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = noTokensCode(c), -1
	return resp
}
