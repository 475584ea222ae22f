package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
)

// AddOffsetsToTxn (key 25), versions 0 to 4. v2 has PRODUCER_FENCED.

func (h *transactionHandler) addOffsetsToTxn(c *call, req *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	err := admitTxnGroup(c, req.TransactionalID, req.Group)
	if err == nil {
		_, err = h.txns.Coordinator.Add(c.ctx, txncoord.AddRequest{
			ID: txn.Name(req.TransactionalID), Producer: txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch},
			Participants: txn.Group(strings.Clone(req.Group)), // it outlives the request's frame
		})
	}
	return &kmsg.AddOffsetsToTxnResponse{ErrorCode: h.txnErrorCode(c, "add_offsets_to_txn", 2, err)}
}
