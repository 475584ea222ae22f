package api

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// InitProducerId (key 22), versions 0 to 5 (KIP-98). v3 may carry the producer's current id and epoch (KIP-360), which
// as in Kafka are used only with a transactional id. v4 adds PRODUCER_FENCED.

func (h *transactionHandler) initProducerID(c *call, req *kmsg.InitProducerIDRequest) kmsg.Response {
	p, err := h.initProducer(c, req)
	if _, refused := errors.AsType[*codedError](err); refused { // the response has no error message field
		c.log().Warn("refusing a producer", "error", err)
	}
	return &kmsg.InitProducerIDResponse{
		ErrorCode: h.txnErrorCode(c, "init_producer_id", 4, err), ProducerID: p.ID, ProducerEpoch: p.Epoch,
	}
}

func (h *transactionHandler) initProducer(c *call, req *kmsg.InitProducerIDRequest) (txn.Producer, error) {
	switch err := h.authorizeProducer(c, req.TransactionalID); {
	case err != nil:
		return txn.NoProducer(), err
	case req.TransactionalID != nil && *req.TransactionalID == "":
		return txn.NoProducer(), refuse(kerr.InvalidRequest, "transactional id is empty")
	case (req.ProducerID == -1) != (req.ProducerEpoch == -1):
		return txn.NoProducer(), refuse(kerr.InvalidRequest, "producer id %d with epoch %d",
			req.ProducerID, req.ProducerEpoch)
	case req.TransactionalID != nil:
		current := txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
		return h.txns.Coordinator.Init(c.ctx, *req.TransactionalID, current, req.TransactionTimeoutMillis)
	}
	var random [4]byte
	if _, err := io.ReadFull(h.random, random[1:]); err != nil {
		return txn.NoProducer(), fmt.Errorf("generate producer id: %w", err)
	}
	return txn.Producer{ID: ProducerID(h.now(), binary.BigEndian.Uint32(random[:]))}, nil
}

// ProducerID builds an id from 39 bits of the time in ms, which wrap after 17 years, and 24 random bits. It avoids a
// counter, which a Redis failover could roll back.
func ProducerID(now time.Time, random uint32) int64 {
	return (now.UnixMilli()<<24 | int64(random&0xffffff)) & math.MaxInt64
}

// authorizeProducer authorizes InitProducerId. WRITE on any topic is enough for an idempotent producer (KIP-679).
func (h *transactionHandler) authorizeProducer(c *call, transactionalID *string) error {
	switch {
	case transactionalID != nil:
		return c.authorize(acl.TransactionalID, *transactionalID)
	case c.access.AllowsAny(c.route.needs.on(acl.Topic), acl.Topic):
		return nil
	}
	return c.authorize(acl.Cluster, acl.ClusterName)
}
