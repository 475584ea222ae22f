package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ElectLeaders (key 43), versions 0 to 2 (KIP-460). A partition's leader is computed from the live brokers, so the
// preferred leader always leads and no election is ever needed. A null list requests all partitions. As in Kafka, the
// response then lists only those that needed an election, so it is empty.

const preferredElection, uncleanElection = 0, 1

func (h *clusterHandler) electLeaders(c *call, req *kmsg.ElectLeadersRequest) kmsg.Response {
	if req.ElectionType != preferredElection && req.ElectionType != uncleanElection {
		invalid := refuse(kerr.InvalidRequest, "Unknown election type %d", req.ElectionType)
		return electionResults(req, errorCode(invalid), func(string, int32) error { return invalid })
	}
	return electionResults(req, 0, func(topic string, p int32) error { return h.electionError(c.ctx, topic, p) })
}

func electionResults(req *kmsg.ElectLeadersRequest, code int16, elect func(topic string, p int32) error) kmsg.Response {
	resp := &kmsg.ElectLeadersResponse{ErrorCode: code}
	for _, t := range req.Topics {
		topic := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			err := elect(t.Topic, p)
			topic.Partitions = append(topic.Partitions, kmsg.ElectLeadersResponseTopicPartition{
				Partition: p, ErrorCode: errorCode(err), ErrorMessage: errorMessage(err),
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// electionError returns ELECTION_NOT_NEEDED, or the error from looking up the partition.
func (h *clusterHandler) electionError(ctx context.Context, topic string, p int32) error {
	if _, err := h.lookup.existingPartition(ctx, topic, p); err != nil {
		return err
	}
	return kerr.ElectionNotNeeded
}
