package group

import (
	"slices"
	"time"
	"unicode/utf8"
)

// consumerHeartbeat handles a ConsumerGroupHeartbeat, and responds at once.
func (c *consumerGroup) consumerHeartbeat(now time.Time, img Image, req HeartbeatRequest, to Ticket, out *Effects) {
	if err := c.g.checkHeartbeat(&req); err != nil {
		respondHeartbeat(out, to, HeartbeatResponse{Err: err})
		return
	}
	var resp HeartbeatResponse
	if req.Epoch == leaveEpoch || req.Epoch == staticLeaveEpoch {
		resp = c.heartbeatLeave(now, &req, out)
	} else {
		resp = c.activeHeartbeat(now, img, &req)
		c.finishEvent(now, out)
	}
	respondHeartbeat(out, to, resp)
}

func respondHeartbeat(out *Effects, to Ticket, resp HeartbeatResponse) {
	out.Heartbeats = append(out.Heartbeats, HeartbeatResult{to, resp})
}

// checkHeartbeat validates a heartbeat without regard to the members. Stored strings must be valid UTF-8: JSON would
// alter others, and a restored group would then not recognize a static member's instance id.
func (g *Group) checkHeartbeat(req *HeartbeatRequest) error {
	mayMint := req.MintMemberID && req.Epoch == joinEpoch
	switch {
	case g.name == "",
		req.MemberID == "" && !mayMint,
		req.Rack != nil && *req.Rack == "",
		req.Epoch < staticLeaveEpoch,
		req.Epoch == staticLeaveEpoch && req.InstanceID == "":
		return ErrInvalidRequest
	case req.Epoch == joinEpoch && !validJoin(req), !utf8.ValidString(req.InstanceID),
		req.Rack != nil && !utf8.ValidString(*req.Rack):
		return ErrInvalidRequest
	case req.Assignor != nil && !slices.Contains(g.set.Assignors, *req.Assignor):
		return ErrUnsupportedAssignor
	}
	return nil
}

// validJoin reports whether a joining heartbeat has all required fields and owns no partitions.
func validJoin(req *HeartbeatRequest) bool {
	return req.Rebalance >= 0 && (req.Topics != nil || req.Regexp != nil) && req.Owned != nil && len(*req.Owned) == 0
}

// activeHeartbeat handles the heartbeat of a member that joins or stays.
func (c *consumerGroup) activeHeartbeat(now time.Time, img Image, req *HeartbeatRequest) HeartbeatResponse {
	m, err := c.find(req, c.g.set.ConsumerMaxSize)
	if err == nil && req.Regexp != nil {
		err = c.subs.addRegexp(*req.Regexp)
	}
	if err != nil {
		return HeartbeatResponse{Err: err}
	}
	c.updateImage(img)
	if m == nil {
		id := req.MemberID
		if id == "" {
			id = c.g.set.NewID()
		}
		m = c.admit(&consumerMember{member: member{id: id, instance: req.InstanceID}})
	}
	assigned := m.assigned
	changed, subscription := m.update(req)
	if c.setFilter(m, req.Filter) {
		changed, subscription = true, true
	}
	if changed || c.epoch == 0 {
		c.memberChanged(m, subscription)
	}
	c.computeTargets(now)
	c.reconcile(now, m, req.Owned, subscription)
	c.timers.set(&m.sessionDeadline, now.Add(c.g.set.ConsumerSession))

	interval := c.heartbeatInterval(c.g.set.ConsumerHeartbeat, c.timeUntilTargets(now))
	resp := HeartbeatResponse{MemberID: m.id, Epoch: m.epoch, Interval: interval}
	if req.Epoch == joinEpoch || fullRequest(req) || !assigned.equal(m.assigned) {
		shown := []TopicPartitions(m.assigned)
		resp.Assignment = &shown
	}
	return resp
}

// fullRequest reports whether a heartbeat carries all fields, as it does when the member is unsure of the coordinator's
// state.
func fullRequest(req *HeartbeatRequest) bool {
	return req.Rebalance >= 0 && (req.Topics != nil || req.Regexp != nil) && req.Owned != nil
}
