package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterPartitionReassignments (key 45), versions 0 to 1 (KIP-455). Brokers compute partition placement themselves and
// Redis handles replication, so only the current assignment is accepted. Invalid requests get the same errors as in
// Kafka.

func (h *clusterHandler) alterPartitionReassignments(
	c *call, req *kmsg.AlterPartitionAssignmentsRequest,
) kmsg.Response {
	return reassignmentResults(req, func(topic string, p int32, replicas []int32) error {
		return h.reassign(c.ctx, topic, p, replicas)
	})
}

func reassignmentResults(
	req *kmsg.AlterPartitionAssignmentsRequest, reassign func(topic string, p int32, replicas []int32) error,
) *kmsg.AlterPartitionAssignmentsResponse {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	for _, t := range req.Topics {
		topic := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			err := reassign(t.Topic, p.Partition, p.Replicas)
			topic.Partitions = append(topic.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: errorCode(err), ErrorMessage: errorMessage(err),
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// reassign validates one partition's requested replicas. Null replicas cancel a reassignment.
func (h *clusterHandler) reassign(ctx context.Context, topic string, p int32, replicas []int32) error {
	view, err := h.lookup.existingPartition(ctx, topic, p)
	if err != nil {
		return err
	}
	if replicas == nil {
		return kerr.NoReassignmentInProgress
	}
	if err := h.brokers.checkAssignment(replicas); err != nil {
		return err
	}

	current := h.brokers.placement().of(view.ID, p)
	adds := slices.ContainsFunc(replicas, func(id int32) bool { return !slices.Contains(current.replicas, id) })
	if replicas[0] == current.leader && len(replicas) == len(current.replicas) && !adds {
		return nil
	}
	return notSupported("Partitions cannot be moved: placement is automatic, and Redis handles replication.")
}

// notSupported returns UNSUPPORTED_VERSION, which Kafka uses for a feature that the cluster lacks.
func notSupported(text string) error { return refuse(kerr.UnsupportedVersion, "%s", text) }
