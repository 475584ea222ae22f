package api

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// EndTxn (key 26), versions 0 to 5. v2 has PRODUCER_FENCED. v5 returns a new epoch for the next transaction (KIP-890).

func (h *transactionHandler) endTxn(c *call, req *kmsg.EndTxnRequest) kmsg.Response {
	next := txn.NoProducer()
	err := c.authorize(acl.TransactionalID, req.TransactionalID)
	if err == nil {
		producer := txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
		next, err = h.txns.Coordinator.End(c.ctx, req.TransactionalID, producer, req.Commit, c.version() >= 5)
	}
	if errors.Is(err, txn.ErrInterrupted) {
		err = interruptedCommit(c)
	}
	return &kmsg.EndTxnResponse{
		ErrorCode: h.txnErrorCode(c, "end_txn", 2, err), ProducerID: next.ID, ProducerEpoch: next.Epoch,
	}
}
