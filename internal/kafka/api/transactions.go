package api

import (
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// txnErrorCode counts an error of a request to the transaction coordinator and returns its code. fencedFrom is the
// request's first version that has PRODUCER_FENCED (KIP-588).
func (h *transactionHandler) txnErrorCode(c *call, operation string, fencedFrom int16, err error) int16 {
	if err == nil {
		return 0
	}
	h.failures.groupFailed(c, operation, err)
	if c.version() < fencedFrom {
		return replaceCode(groupErrorCode(err), kerr.ProducerFenced, kerr.InvalidProducerEpoch)
	}
	return groupErrorCode(err)
}

// enlistError translates the coordinator's error for a client that wrote to a participant. retry is the code after
// which that client repeats its request, and abortable reports whether it knows TRANSACTION_ABORTABLE.
func enlistError(err error, retry *kerr.Error, abortable bool) error {
	switch kind, _ := errors.AsType[txn.Error](err); {
	case kind == txn.ErrConcurrent, kind == txn.ErrNotCoordinator, kind == txn.ErrUnavailable:
		return refuse(retry, "cannot verify the transaction: %v", kind)
	case kind == txn.ErrFenced:
		return refuse(kerr.InvalidProducerEpoch, "%v", kind)
	case kind == txn.ErrNotAdded && !abortable:
		return refuse(kerr.InvalidTxnState, "%v", kind)
	}
	return err
}

// admitTxnGroup checks that the caller may commit a group's offsets in a transaction.
func admitTxnGroup(c *call, transactionalID, name string) error {
	if err := c.authorize(acl.TransactionalID, transactionalID); err != nil {
		return err
	}
	if len(name) > math.MaxInt16 { // the limit of Kafka's strings
		return kerr.InvalidGroupID
	}
	return c.authorize(acl.Group, name)
}
