package api

import "github.com/twmb/franz-go/pkg/kmsg"

// ExpireDelegationToken (key 40), versions 1 to 2, responds like a Kafka broker without a token secret key.

func (h *securityHandler) expireDelegationToken(c *call, _ *kmsg.ExpireDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrExpireDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = noTokensCode(c), -1
	return resp
}
