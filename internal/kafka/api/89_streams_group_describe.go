package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// StreamsGroupDescribe (key 89), versions 0 and 1 (KIP-1071). v1 adds the assignor's name, and the topology description,
// which korvet does not store. A group that is NotReady has the reason in its message, without an error code.

// descriptionNotStored is the status of a topology description that the broker does not have (KIP-1331).
const descriptionNotStored = 1

func (h *streamsHandler) streamsGroupDescribe(c *call, req *kmsg.StreamsGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	names := distinct(req.Groups)
	resp.Groups = make([]kmsg.StreamsGroupDescribeResponseGroup, len(names))

	eachInParallel(names, func(i int, name string) {
		r := &resp.Groups[i]
		r.Default()
		r.Group = name

		d, err := h.authorizedStreamsGroup(c, name)
		if err != nil {
			h.failures.groupFailed(c, "streams_group_describe", err)
			r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
			return
		}

		describeStreamsGroup(r, &d)
		if req.IncludeAuthorizedOperations {
			r.AuthorizedOperations = c.access.Operations(acl.Group, name)
		}
		if req.IncludeTopologyDescription {
			r.TopologyDescriptionStatus = descriptionNotStored
		}
	})
	return resp
}

func (h *streamsHandler) authorizedStreamsGroup(c *call, name string) (group.Description, error) {
	d, err := authorizedGroup(c, h.groupAdmin, name)
	switch {
	case err != nil:
		return d, err
	case d.Type != group.Streams:
		return d, fmt.Errorf("group %q is not a streams group: %w", name, group.ErrNotFound)
	case c.authorizeTopics(d.Streams.Topology.Topics()) != nil: // that error could reveal the topic's name
		return d, refuse(kerr.TopicAuthorizationFailed, "The group has topics that the caller may not describe.")
	}
	return d, nil
}

func describeStreamsGroup(r *kmsg.StreamsGroupDescribeResponseGroup, d *group.Description) {
	topology, plan := d.Streams.Topology, d.Streams.Plan

	r.State = string(d.State)
	r.Epoch, r.AssignmentEpoch = d.Epoch, d.AssignmentEpoch
	r.AssignorName = &d.Protocol
	if d.State == group.NotReady {
		r.ErrorMessage = &plan.Problem.Detail
	}

	subs := make([]kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology, len(topology.Subtopologies))
	for i, sub := range topology.Subtopologies {
		subs[i] = kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID:           sub.ID,
			SourceTopics:            sub.Sources,
			RepartitionSinkTopics:   sub.RepartitionSinks,
			RepartitionSourceTopics: describeInternalTopics(sub.RepartitionSources, plan),
			StateChangelogTopics:    describeInternalTopics(sub.Changelogs, plan),
		}
	}
	r.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: topology.Epoch, Subtopologies: subs}

	for i := range d.Members {
		r.Members = append(r.Members, describeStreamsMember(&d.Members[i]))
	}
}

func describeInternalTopics(topics []streams.InternalTopic, plan *streams.Plan) (list []kmsg.TopicInfo) {
	for _, t := range topics {
		info := kmsg.TopicInfo{
			Topic: t.Name, NumPartitions: cmp.Or(plan.Partitions[t.Name], t.Partitions), ReplicationFactor: t.ReplicationFactor,
		}
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			info.Configs = append(info.Configs, kmsg.TopicInfoConfig{Key: name, Value: t.Configs[name]})
		}
		list = append(list, info)
	}
	return list
}

func describeStreamsMember(m *group.MemberDescription) kmsg.StreamsGroupDescribeResponseGroupMember {
	s := m.Streams
	r := kmsg.StreamsGroupDescribeResponseGroupMember{
		MemberID: m.MemberID, MemberEpoch: m.Epoch, InstanceID: nullIfEmpty(m.InstanceID), RackID: nullIfEmpty(m.Rack),
		ClientID: m.Client.ID, ClientHost: m.Client.Host, TopologyEpoch: s.TopologyEpoch, ProcessID: s.Process,
		TaskOffsets: taskOffsets(s.Offsets), TaskEndOffsets: taskOffsets(s.EndOffsets),
		Assignment: describeTasks(s.Assigned), TargetAssignment: describeTasks(s.Target),
	}
	if e := s.Endpoint; e != nil {
		r.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: e.Host, Port: e.Port}
	}
	for _, tag := range slices.Sorted(maps.Keys(s.Tags)) {
		r.ClientTags = append(r.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: tag, Value: s.Tags[tag]})
	}
	return r
}

func describeTasks(a streams.Assignment) kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{ActiveTasks: taskIDs(a.Active), StandbyTasks: taskIDs(a.Standby)}
}
