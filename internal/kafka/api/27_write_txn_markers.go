package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// WriteTxnMarkers (key 27), versions 1 to 2, is used by kafka-transactions to abort a hanging transaction (KIP-664). v2
// adds the transaction version (KIP-1228). Coordinators call MarkPartition instead.

// markerTimeout bounds a marker's time in a partition's queue, and a whole WriteTxnMarkers request.
const markerTimeout = 30 * time.Second

func (h *transactionHandler) writeTxnMarkers(c *call, req *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	ctx, cancel := context.WithTimeout(c.ctx, markerTimeout)
	defer cancel()
	return markerResults(req, func(m *kmsg.WriteTxnMarkersRequestMarker, topic string, p int32) error {
		view, err := h.lookup.existingPartition(ctx, topic, p)
		switch {
		case err != nil:
			return err
		case m.ProducerID < 0 || m.ProducerEpoch < 0:
			return kerr.InvalidRequest
		case view.Internal() || view.Mirror: // it cannot have a transaction
			return kerr.InvalidTxnState
		case view.MaterializedView: // a marker could split a refresh
			return kerr.PolicyViolation
		}
		return h.writeMarker(ctx, view, p, partition.Marker{
			ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Commit: m.Committed,
			CoordinatorEpoch: m.CoordinatorEpoch, BumpsEpoch: m.TransactionVersion >= 2,
		})
	})
}

// markPartition implements API.MarkPartition.
func (h *transactionHandler) markPartition(ctx context.Context, topic uuid.UUID, index int32, m txn.Marker) error {
	view, err := h.lookup.viewOf(h.topics.TopicByID(ctx, topic))
	switch {
	case errors.Is(err, metadata.ErrUnknownTopicID):
		return nil
	case err != nil:
		return err
	}
	err = h.writeMarker(ctx, view, index, partition.Marker{
		ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch, Commit: m.Commit, Serial: m.Serial,
	})
	if err != nil {
		return fmt.Errorf("write marker to partition %d of %s: %w", index, view.Name, err)
	}
	return nil
}

func (h *transactionHandler) writeMarker(ctx context.Context, view *topicView, index int32, m partition.Marker) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	opt := view.appendOptions()
	opt.AllReplicas = true
	opt.TimeoutMs = markerTimeout.Milliseconds()
	done := make(chan error, 1)
	h.txns.Logs.WriteMarker(view.ref(index), m, opt, func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func markerResults(
	req *kmsg.WriteTxnMarkersRequest, write func(m *kmsg.WriteTxnMarkersRequestMarker, topic string, p int32) error,
) kmsg.Response {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	for _, m := range req.Markers {
		marker := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				err := write(&m, t.Topic, p)
				topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{
					Partition: p, ErrorCode: errorCode(err),
				})
			}
			marker.Topics = append(marker.Topics, topic)
		}
		resp.Markers = append(resp.Markers, marker)
	}
	return resp
}
