package api

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// The first Produce versions that support TRANSACTION_ABORTABLE, and that implicitly add their partitions to the
// transaction (KIP-890).
const (
	abortableProduce = 11
	addingProduce    = 12
)

// transactionalProducer reads the producer of a transactional batch that has not been validated yet.
func (part *producePartition) transactionalProducer() (txn.Producer, bool) {
	if part.dropped || part.offsets != nil {
		return txn.Producer{}, false
	}
	id, epoch, ok := batch.PeekTransaction(part.records)
	return txn.Producer{ID: id, Epoch: epoch}, ok
}

// checkTransaction returns the one producer of the request's transactional batches, or nil if it has none.
func (p *produceCall) checkTransaction() (*txn.Producer, error) {
	var producer *txn.Producer
	for i := range p.partitions {
		switch next, ok := p.partitions[i].transactionalProducer(); {
		case !ok:
		case producer == nil:
			producer = new(next)
		case next != *producer:
			return nil, refuse(kerr.InvalidProducerIDMapping,
				"the request has transactional batches of several producers")
		}
	}
	switch {
	case producer == nil:
		return nil, nil
	case len(p.transactionalID) == 0:
		return nil, refuse(kerr.TransactionalIDAuthorizationFailed, "a transactional batch needs a transactional id")
	}
	return producer, p.call.authorize(acl.TransactionalID, string(p.transactionalID))
}

// enlist finds the transaction of each transactional batch. It makes one call to the coordinator for all partitions on
// which the transaction is not open yet. That call blocks the connection, which keeps the producer's batches in order.
func (p *produceCall) enlist(producer txn.Producer) {
	req := txncoord.AddRequest{
		ID: txn.Name(p.transactionalID), Producer: producer, VerifyOnly: p.call.version() < addingProduce,
	}
	var unverified []*producePartition
	for i := range p.partitions {
		part := &p.partitions[i]
		if _, ok := part.transactionalProducer(); !ok || part.err != nil || part.view.Internal() ||
			!part.view.has(part.index) {
			continue
		}
		part.txnSerial = p.handler.txns.Logs.OpenTransaction(part.view.ref(part.index), producer.ID, producer.Epoch)
		if part.txnSerial == 0 {
			req.Participants.AddPartition(part.view.ID, part.index)
			unverified = append(unverified, part)
		}
	}
	if len(unverified) == 0 {
		return
	}
	result, err := p.handler.txns.Coordinator.Enlist(p.call.ctx, req)
	for _, part := range unverified {
		err := err
		if err == nil && result.Missing.HasPartition(part.view.ID, part.index) {
			err = txn.ErrNotAdded
		}
		switch err = enlistError(err, kerr.NotEnoughReplicas, p.call.version() >= abortableProduce); {
		case err == nil:
			part.txnSerial = result.Serial
			part.txnOutdated = result.Outdated
		case kerr.IsRetriable(err):
			part.txnErr = err
		default:
			part.err = err
		}
	}
}
