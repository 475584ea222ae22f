package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RenewDelegationToken (key 39), versions 1 to 2: answered as Kafka does without a secret key for tokens.

func (a *API) renewDelegationToken(c *call, _ *kmsg.RenewDelegationTokenRequest) kmsg.Response {
	resp := kmsg.NewPtrRenewDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = noTokensCode(c), -1
	return resp
}
