package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// Kafka's values for when a member reports the offsets of its tasks.
const (
	taskOffsetIntervalMs  = 60_000
	acceptableRecoveryLag = 10_000 // records
)

func (h *streamsHandler) streamsHeartbeatResponse(c *call, r group.HeartbeatResponse) kmsg.Response {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{} // with null, a member would keep its last statuses
	if r.Err != nil {
		h.failures.groupFailed(c, "streams_group_heartbeat", r.Err)
		resp.ErrorCode, resp.ErrorMessage = groupErrorCode(r.Err), errorMessage(r.Err)
		return resp
	}

	resp.MemberID, resp.MemberEpoch = r.MemberID, r.Epoch
	resp.HeartbeatIntervalMillis = int32(r.Interval.Milliseconds())
	resp.TaskOffsetIntervalMillis = taskOffsetIntervalMs
	resp.AcceptableRecoveryLag = acceptableRecoveryLag

	for _, s := range r.Streams.Statuses {
		if s.Code != streams.MissingClientTags || c.version() >= 1 {
			resp.Status = append(resp.Status,
				kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: int8(s.Code), StatusDetail: s.Detail})
		}
	}

	if a := r.Streams.Assigned; a != nil {
		resp.ActiveTasks = taskIDs(a.Active)
		resp.StandbyTasks = taskIDs(a.Standby)
		resp.WarmupTasks = taskIDs(nil)
	}

	resp.EndpointInformationEpoch = r.Streams.EndpointsEpoch
	if r.Streams.Endpoints != nil {
		resp.PartitionsByUserEndpoint = partitionsByEndpoint(r.Streams.Endpoints)
	}
	return resp
}

func partitionsByEndpoint(endpoints []group.EndpointPartitions) []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint {
	type (
		active  = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
		standby = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition
	)

	list := make([]kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint, len(endpoints))
	for i, e := range endpoints {
		r := &list[i]
		r.UserEndpoint = kmsg.Endpoint{Host: e.Host, Port: e.Port}
		for _, topic := range slices.Sorted(maps.Keys(e.Active)) {
			r.ActivePartitions = append(r.ActivePartitions, active{Topic: topic, Partitions: e.Active[topic]})
		}
		for _, topic := range slices.Sorted(maps.Keys(e.Standby)) {
			r.StandbyPartitions = append(r.StandbyPartitions, standby{Topic: topic, Partitions: e.Standby[topic]})
		}
	}
	return list
}
