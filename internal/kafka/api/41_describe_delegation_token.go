package api

import "github.com/twmb/franz-go/pkg/kmsg"

// DescribeDelegationToken (key 41), versions 1 to 3, responds like a Kafka broker without a token secret key.

func (h *securityHandler) describeDelegationToken(c *call, _ *kmsg.DescribeDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	resp.ErrorCode = noTokensCode(c)
	return resp
}
