package group

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// StreamsHeartbeat handles a StreamsGroupHeartbeat (KIP-1071), and responds at once. It uses the request's ids, epoch,
// rack, rebalance timeout, client and Streams, which the caller has validated. A refused heartbeat changes nothing.
func (g *Group) StreamsHeartbeat(now time.Time, img Image, req HeartbeatRequest, to Ticket, out *Effects) {
	s, err := g.asStreamsGroup(now)
	switch {
	case err != nil:
		respondHeartbeat(out, to, HeartbeatResponse{Err: err})
	case req.Epoch == leaveEpoch || req.Epoch == staticLeaveEpoch:
		respondHeartbeat(out, to, s.heartbeatLeave(now, &req, out))
	default:
		respondHeartbeat(out, to, s.activeHeartbeat(now, img, &req, out))
	}
}

// heartbeatLeave handles the heartbeat of a member that leaves permanently or, if it is static, temporarily.
func (s *streamsGroup) heartbeatLeave(now time.Time, req *HeartbeatRequest, out *Effects) HeartbeatResponse {
	m, err := s.lookup(MemberRef{MemberID: req.MemberID, InstanceID: req.InstanceID})
	if err != nil {
		return HeartbeatResponse{Err: s.deferConflict(err, req.InstanceID)}
	}

	s.noteShutdown(req)
	if req.Epoch == staticLeaveEpoch {
		s.pause(&m.member)
		m.standby.revoking = nil
		m.recordGrants()
	} else {
		s.drop(m)
		s.bumpEpoch()
	}

	s.finishEvent(now, out)
	return HeartbeatResponse{MemberID: m.id, Epoch: req.Epoch, Streams: &StreamsResponse{}}
}

// noteShutdown passes a request to stop on to the current members. Stopped members stay until their sessions end. If the
// request applied to later members too, an application that is restarted at once would never come back.
func (s *streamsGroup) noteShutdown(req *HeartbeatRequest) {
	if !req.Streams.Shutdown {
		return
	}
	for _, m := range s.members {
		m.shutdownBy = cmp.Or(m.shutdownBy, req.MemberID)
	}
}

// taskReport is the tasks that a member reports owning. Both are nil if it does not report.
type taskReport struct{ active, standby *[]TopicPartitions }

// contradicts reports whether the member says that it has other tasks than it is assigned.
func (r taskReport) contradicts(m *streamsMember) bool {
	return r.active != nil && !(m.assigned.equal(*r.active) && m.standby.assigned.equal(*r.standby))
}

// activeHeartbeat handles the heartbeat of a member that joins or stays.
func (s *streamsGroup) activeHeartbeat(now time.Time, img Image, req *HeartbeatRequest, out *Effects) HeartbeatResponse {
	m, report, err := s.checkHeartbeat(req)
	if err != nil {
		return HeartbeatResponse{Err: err}
	}

	if len(s.members) == 0 {
		s.g.m = s
		s.tasks = newTaskIndex(req.Streams.Topology)
		s.delayedUntil = now.Add(s.g.set.Streams.InitialDelay)
	}
	m = s.updateMember(m, req)
	s.noteShutdown(req)
	s.updateImage(img)

	s.computeTargets(now)
	tasksChanged := s.reconcile(now, m, report)
	s.timers.set(&m.sessionDeadline, now.Add(s.g.set.Streams.Session))
	s.finishEvent(now, out)

	// A member reports its tasks after every failed heartbeat, so it also gets an assignment whose response was lost.
	withTasks := req.Epoch == joinEpoch || tasksChanged || report.contradicts(m)
	return s.response(now, m, req, withTasks)
}

// checkHeartbeat returns the member that sent a heartbeat, or nil for a new one that may join, and its report.
func (s *streamsGroup) checkHeartbeat(req *HeartbeatRequest) (*streamsMember, taskReport, error) {
	var report taskReport
	owned := req.Streams.Owned
	if owned != nil {
		report.active = new([]TopicPartitions(s.tasks.setOf(owned.Active)))
		report.standby = new([]TopicPartitions(s.tasks.setOf(owned.Standby)))
	}

	req.Owned = report.active
	m, err := s.find(req, s.g.set.Streams.MaxSize)
	switch {
	case err != nil:
		err = s.deferConflict(err, req.InstanceID)
	case req.Epoch == joinEpoch:
		err = s.checkTopology(req.Streams.Topology)
	case owned != nil:
		err = s.tasks.checkKnown(owned)
	}
	return m, report, err
}

// deferConflict replaces the errors about an instance id that stop an application, until the member that has the id has
// shown that it exists.
func (s *streamsGroup) deferConflict(err error, instance string) error {
	switch holder := s.static[instance]; {
	case holder == nil || !holder.unconfirmed:
	case errors.Is(err, ErrFencedInstance):
		return ErrUnknownMember
	case errors.Is(err, ErrUnreleasedInstance):
		return ErrLoading
	}
	return err
}

// checkTopology checks that a joining member can run the group's tasks. A group without members takes any topology. If no
// member is known to be running, one with another topology retries until their sessions have ended.
func (s *streamsGroup) checkTopology(t *streams.Topology) error {
	difference := t.Difference(s.tasks.topology)
	if difference == "" || len(s.members) == 0 || t.Epoch < s.tasks.topology.Epoch {
		return nil
	}

	for _, m := range s.members {
		if !m.unconfirmed && m.epoch != staticLeaveEpoch {
			return fmt.Errorf("%w: the topology is not that of the members of %s: %s. Stop all instances, and start "+
				"the new version when the group is Empty", ErrInvalidRequest, s.g.name, difference)
		}
	}
	return ErrLoading
}

// updateMember applies a heartbeat to its member, which it admits if it is nil.
func (s *streamsGroup) updateMember(m *streamsMember, req *HeartbeatRequest) *streamsMember {
	size := len(s.members)
	if m == nil {
		m = s.admit(&streamsMember{member: member{id: req.MemberID, instance: req.InstanceID}})
		m.shutdownBy = "" // of the static member that it replaces
	}
	added := len(s.members) > size

	// A static member that returns in another process may meet threads there that have copies of its tasks. It has no
	// state to keep, so it starts like a new member.
	if req.Epoch == joinEpoch && m.process != req.Streams.Process {
		s.owners.set(&m.member, nil, nil)
		m.standby = assignment{}
		m.granted = nil
		m.state = memberUnreleased
	}

	changed, reassign := m.update(req)
	if changed {
		s.unsaved.member(m.id)
	}

	if rules := s.g.set.Streams.Rules; added || reassign || !s.rules.Equal(rules) {
		s.rules = rules
		s.bumpEpoch()
	}
	return m
}
