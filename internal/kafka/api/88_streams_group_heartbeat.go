package api

import (
	"cmp"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// StreamsGroupHeartbeat (key 88), versions 0 and 1 (KIP-1071). A null or -1 field means unchanged. v1 adds the status
// MISSING_CLIENT_TAGS. Like Kafka 4.4, korvet assigns no warm-up tasks and refuses source topics given by a pattern. It
// never asks for a topology description (KIP-1331), for which Kafka needs a plugin.

func (h *streamsHandler) streamsGroupHeartbeat(
	c *call, req *kmsg.StreamsGroupHeartbeatRequest, respond func(kmsg.Response),
) {
	done := func(r group.HeartbeatResponse) { respond(h.streamsHeartbeatResponse(c, r)) }

	heartbeat, err := h.streamsHeartbeatRequest(c, req)
	if err != nil {
		done(group.HeartbeatResponse{Err: err})
		return
	}

	h.groups.StreamsHeartbeat(req.Group, heartbeat, func(r group.HeartbeatResponse) {
		if r.Err != nil || len(r.Streams.Missing) == 0 {
			done(r)
			return
		}
		go func() { // the coordinator's callbacks must not block
			h.createMissing(c, req, r.Streams)
			done(r)
		}()
	})
}

// streamsHeartbeatRequest authorizes, validates and converts a heartbeat.
func (h *streamsHandler) streamsHeartbeatRequest(
	c *call, req *kmsg.StreamsGroupHeartbeatRequest,
) (heartbeat group.HeartbeatRequest, err error) {
	if err := c.authorize(acl.Group, req.Group); err != nil {
		return heartbeat, err
	}
	if err := cmp.Or(checkStreamsHeartbeat(req), checkMemberSize(len(c.req.Body), h.maxMemberMetadataBytes)); err != nil {
		return heartbeat, err
	}

	heartbeat = group.HeartbeatRequest{
		MemberID:   req.MemberID,
		Epoch:      req.MemberEpoch,
		InstanceID: pointer.OrZero(req.InstanceID),
		Rack:       req.RackID,
		Rebalance:  time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		Client:     clientOf(c),
		Streams:    streamsRequest(req),
	}
	if req.Topology != nil {
		heartbeat.Streams.Topology, err = authorizedTopology(c, req.Topology)
	}
	return heartbeat, err
}

// checkStreamsHeartbeat performs the checks that do not depend on the group's state.
func checkStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) error {
	joins := req.MemberEpoch == joiningEpoch
	reportsAny := req.ActiveTasks != nil || req.StandbyTasks != nil || req.WarmupTasks != nil
	reportsAll := req.ActiveTasks != nil && req.StandbyTasks != nil && req.WarmupTasks != nil
	ownsTasks := len(req.ActiveTasks)+len(req.StandbyTasks)+len(req.WarmupTasks) > 0

	switch {
	case req.MemberID == "":
		return refuse(kerr.InvalidRequest, "MemberId can't be empty.")
	case !utf8.ValidString(pointer.OrZero(req.InstanceID)), !utf8.ValidString(pointer.OrZero(req.ProcessID)):
		return refuse(kerr.InvalidRequest, "InstanceId and ProcessId must be UTF-8.") // they are stored as JSON
	case joins && req.RebalanceTimeoutMillis < 0:
		return refuse(kerr.InvalidRequest, "A joining member must send RebalanceTimeoutMs.")
	case joins && (!reportsAll || ownsTasks):
		return refuse(kerr.InvalidRequest, "A joining member must send empty lists of tasks.")
	case joins != (req.Topology != nil):
		return refuse(kerr.InvalidRequest, "A member must send its topology when it joins, and only then.")
	case reportsAny && !reportsAll:
		return refuse(kerr.InvalidRequest, "ActiveTasks, StandbyTasks and WarmupTasks must be sent together.")
	}
	return checkHeartbeatIDs(req.Group, req.InstanceID, req.RackID, req.MemberEpoch)
}

func streamsRequest(req *kmsg.StreamsGroupHeartbeatRequest) *group.StreamsRequest {
	r := &group.StreamsRequest{
		Process:        pointer.OrZero(req.ProcessID),
		Offsets:        offsetsByTask(req.TaskOffsets),
		EndOffsets:     offsetsByTask(req.TaskEndOffsets),
		EndpointsEpoch: req.EndpointInformationEpoch,
		Shutdown:       req.ShutdownApplication,
	}
	if req.ActiveTasks != nil {
		r.Owned = &streams.Assignment{Active: tasksOf(req.ActiveTasks), Standby: tasksOf(req.StandbyTasks)}
	}
	if e := req.UserEndpoint; e != nil {
		r.Endpoint = &group.Endpoint{Host: e.Host, Port: e.Port}
	}
	if req.ClientTags != nil {
		r.Tags = map[string]string{}
		for _, tag := range req.ClientTags {
			r.Tags[tag.Key] = tag.Value
		}
	}
	return r
}
