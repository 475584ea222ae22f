package api

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// DescribeTransactions (key 65), version 0 (KIP-664). Topics that are deleted or that the caller may not describe are
// left out.

func (h *transactionHandler) describeTransactions(c *call, req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	ids := distinct(req.TransactionalIDs)
	resp := &kmsg.DescribeTransactionsResponse{
		TransactionStates: make([]kmsg.DescribeTransactionsResponseTransactionState, len(ids)),
	}
	eachInParallel(ids, func(i int, id string) {
		out := &resp.TransactionStates[i]
		out.TransactionalID = id
		code := h.txnErrorCode(c, "describe_transactions", 0, h.describeTransaction(c, out))
		// which Java retries
		out.ErrorCode = replaceCode(code, kerr.ConcurrentTransactions, kerr.CoordinatorLoadInProgress)
	})
	return resp
}

func (h *transactionHandler) describeTransaction(
	c *call, out *kmsg.DescribeTransactionsResponseTransactionState,
) error {
	if err := c.authorize(acl.TransactionalID, out.TransactionalID); err != nil {
		return err
	}
	s, err := h.txns.Coordinator.Describe(c.ctx, out.TransactionalID)
	if err != nil {
		return err
	}
	out.State = string(s.Phase)
	out.TimeoutMillis = s.TimeoutMs
	out.StartTimestamp = s.StartMs
	out.ProducerID, out.ProducerEpoch = s.Producer.ID, s.Producer.Epoch
	for id, partitions := range s.Participants.Partitions {
		switch t, err := h.topics.TopicByID(c.ctx, id); {
		case errors.Is(err, metadata.ErrUnknownTopicID):
		case err != nil:
			return err
		case c.allowed(acl.Topic, t.Name):
			out.Topics = append(out.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{
				Topic: t.Name, Partitions: partitions,
			})
		}
	}
	slices.SortFunc(out.Topics, func(a, b kmsg.DescribeTransactionsResponseTransactionStateTopic) int {
		return cmp.Compare(a.Topic, b.Topic)
	})
	return nil
}
