package api

import (
	"cmp"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// AddPartitionsToTxn (key 24), versions 0 to 5. All partitions are added or none. v2 has PRODUCER_FENCED. v4 and later
// are Kafka's calls between brokers, with several transactions and verification (KIP-890), and need CLUSTER_ACTION.

func (h *transactionHandler) addPartitionsToTxn(c *call, req *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	if c.version() < 4 {
		resp.Topics = h.addClientPartitions(c, req)
		return resp
	}
	if err := c.authorize(acl.Cluster, acl.ClusterName); err != nil {
		resp.ErrorCode = errorCode(err)
		return resp
	}
	for _, x := range req.Transactions {
		resp.Transactions = append(resp.Transactions, kmsg.AddPartitionsToTxnResponseTransaction{
			TransactionalID: x.TransactionalID, Topics: h.addTxnPartitions(c, &x, nil),
		})
	}
	return resp
}

// addClientPartitions serves the versions with one transaction.
func (h *transactionHandler) addClientPartitions(
	c *call, req *kmsg.AddPartitionsToTxnRequest,
) (topics []kmsg.AddPartitionsToTxnResponseTopic) {
	x := kmsg.AddPartitionsToTxnRequestTransaction{
		TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
	}
	for _, t := range req.Topics {
		x.Topics = append(x.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic(t))
	}
	for _, t := range h.addTxnPartitions(c, &x, c.authorize(acl.TransactionalID, req.TransactionalID)) {
		topic := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition(p))
		}
		topics = append(topics, topic)
	}
	return topics
}

func (h *transactionHandler) addTxnPartitions(
	c *call, x *kmsg.AddPartitionsToTxnRequestTransaction, refused error,
) []kmsg.AddPartitionsToTxnResponseTransactionTopic {
	req := txncoord.AddRequest{
		ID: txn.Name(x.TransactionalID), Producer: txn.Producer{ID: x.ProducerID, Epoch: x.ProducerEpoch},
		VerifyOnly: x.VerifyOnly,
	}
	topics := make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, len(x.Topics))
	ids := make([]uuid.UUID, len(x.Topics))
	outcome := refused
	for i, t := range x.Topics {
		topics[i].Topic = t.Topic
		view, topicErr := h.topicToAdd(c, t.Topic, refused)
		if topicErr == nil {
			topicErr = view.mirrorError() // the marker would take an offset
		}
		for _, p := range t.Partitions {
			err := topicErr
			if err == nil && !view.has(p) {
				err = kerr.UnknownTopicOrPartition
			}
			if err == nil {
				ids[i] = view.ID
				req.Participants.AddPartition(view.ID, p)
			} else if outcome == nil {
				outcome = kerr.OperationNotAttempted
			}
			topics[i].Partitions = append(topics[i].Partitions,
				kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{Partition: p, ErrorCode: groupErrorCode(err)})
		}
	}
	var result txncoord.AddResult
	if outcome == nil {
		result, outcome = h.txns.Coordinator.Add(c.ctx, req)
	}
	code := h.txnErrorCode(c, "add_partitions_to_txn", 2, outcome)
	for i := range topics {
		for j := range topics[i].Partitions {
			p := &topics[i].Partitions[j]
			p.ErrorCode = cmp.Or(p.ErrorCode, code)
			if p.ErrorCode == 0 && result.Missing.HasPartition(ids[i], p.Partition) {
				p.ErrorCode = errorCode(txn.ErrNotAdded)
			}
		}
	}
	return topics
}

func (h *transactionHandler) topicToAdd(c *call, name string, refused error) (*topicView, error) {
	switch {
	case refused != nil:
		return nil, refused
	case metadata.IsInternal(name):
		return nil, kerr.TopicAuthorizationFailed
	case c.version() >= 4:
		return h.lookup.viewOf(h.topics.Topic(c.ctx, name))
	}
	return h.lookup.viewByName(c, name)
}
