package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// DescribeTransactions (key 65), version 0 (KIP-664). There are no transactions: no id is known.

func (a *API) describeTransactions(c *call, req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for _, id := range req.TransactionalIDs {
		s := kmsg.NewDescribeTransactionsResponseTransactionState()
		s.TransactionalID, s.ErrorCode = id, kerr.TransactionalIDNotFound.Code
		if err := c.authorize(acl.TransactionalID, id); err != nil {
			s.ErrorCode = errorCode(err)
		}
		resp.TransactionStates = append(resp.TransactionStates, s)
	}
	return resp
}
