package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
)

// ErrNotShareGroup is a request of the share protocol for a group of another type.
var ErrNotShareGroup = fmt.Errorf("%w: it is not a share group", ErrNotFound)

// ErrShareGroup is a request of another protocol for a share group.
var ErrShareGroup = fmt.Errorf("%w: it is a share group", ErrNotFound)

// shareGroup is the membership of a share group (KIP-932).
//
// Members share partitions, so none has to revoke any, and each gets its new assignment with its next heartbeat.
// Assignments and member epochs follow from the members and the topics, and are not stored. A full Redis therefore
// keeps members only from joining, not from taking over the partitions of those that leave.
type shareGroup struct {
	g *Group

	epoch      int32
	topicsHash uint64 // of the subscribed topics in this epoch
	// topics are those that the group may have offsets in, sorted. The slice is replaced, never changed.
	topics []uuid.UUID
	// initial is the number of partitions that each of them had when it was first assigned.
	initial map[uuid.UUID]int32
	members map[string]*shareMember
	since   time.Time

	img     Image                   // nil until the first event with one
	targets map[string]partitionSet // by member id; nil if they have to be computed
	due     time.Time               // no later than the first session ends; zero without members
}

// shareMember is a member of a share group.
type shareMember struct {
	shareMemberRecord
	epoch, previousEpoch int32 // both 0 until its first heartbeat to this coordinator
	assigned             partitionSet
	sessionDeadline      time.Time
}

func newShareGroup(g *Group, epoch int32, since time.Time) *shareGroup {
	return &shareGroup{
		g: g, epoch: epoch, since: since, initial: map[uuid.UUID]int32{}, members: map[string]*shareMember{},
	}
}

// asShareGroup returns the group's share state machine. With create, a group that was never used gets one, which the
// caller installs in g.m.
func (g *Group) asShareGroup(now time.Time, create bool) (*shareGroup, error) {
	switch m := g.m.(type) {
	case *shareGroup:
		return m, nil
	case *classicGroup:
		if m.unused && !create {
			return nil, ErrNotFound
		}
		if m.unused {
			return newShareGroup(g, 1, now), nil
		}
	}
	return nil, ErrNotShareGroup
}

// ShareHeartbeat handles a ShareGroupHeartbeat, which uses a request's member id, epoch, rack, topics and client.
func (g *Group) ShareHeartbeat(now time.Time, img Image, req HeartbeatRequest, to Ticket, out *Effects) {
	s, err := g.asShareGroup(now, req.Epoch == joinEpoch)
	if err == nil {
		err = s.checkHeartbeat(&req)
	}
	switch {
	case err != nil:
		respondHeartbeat(out, to, HeartbeatResponse{Err: err})
	case req.Epoch == leaveEpoch:
		s.remove(now, []string{req.MemberID}, out)
		respondHeartbeat(out, to, HeartbeatResponse{MemberID: req.MemberID, Epoch: leaveEpoch})
	default:
		g.m = s
		respondHeartbeat(out, to, s.shareHeartbeat(now, img, &req, out))
	}
}

// ChangeShareTopics adds and removes topics that a share group without members has offsets in. Unless it removes some,
// it creates the group if necessary.
func (g *Group) ChangeShareTopics(now time.Time, add, remove []uuid.UUID, out *Effects) error {
	s, err := g.asShareGroup(now, len(remove) == 0)
	if err != nil {
		return err
	}
	if len(s.members) > 0 {
		return ErrNonEmpty
	}
	g.m = s
	s.addTopics(add)
	s.topics = slices.DeleteFunc(slices.Clone(s.topics), func(id uuid.UUID) bool { return slices.Contains(remove, id) })
	for _, id := range remove {
		delete(s.initial, id)
	}
	s.save(out, nil, nil)
	return nil
}

// HasShareTopic reports whether a share group may have offsets in a topic.
func (d *Description) HasShareTopic(id uuid.UUID) bool {
	_, found := slices.BinarySearchFunc(d.ShareTopics, id, compareIDs)
	return found
}

// checkHeartbeat accepts a member's previous epoch too, because the response with the current one may have been lost.
func (s *shareGroup) checkHeartbeat(req *HeartbeatRequest) error {
	switch m := s.members[req.MemberID]; {
	case m == nil && req.Epoch != joinEpoch:
		return ErrUnknownMember
	case m == nil && len(s.members) >= s.g.set.ShareMaxSize:
		return fmt.Errorf("%w: group.share.max.size is %d", ErrGroupFull, s.g.set.ShareMaxSize)
	case req.Epoch == joinEpoch, req.Epoch == leaveEpoch, req.Epoch == m.epoch, req.Epoch == m.previousEpoch,
		m.epoch == 0 && req.Epoch <= s.epoch:
		return nil
	}
	return ErrFencedMemberEpoch
}

// shareHeartbeat handles the heartbeat of a member that joins or stays.
func (s *shareGroup) shareHeartbeat(now time.Time, img Image, req *HeartbeatRequest, out *Effects) HeartbeatResponse {
	m := s.members[req.MemberID]
	if m == nil {
		m = &shareMember{}
		if len(s.members) == 0 {
			s.since = now
		}
		s.members[req.MemberID] = m
	}
	changed, subscription := m.update(req)
	newEpoch := s.refresh(img, subscription)
	if changed {
		s.save(out, map[string][]byte{req.MemberID: encode(m.shareMemberRecord)}, nil)
	} else if newEpoch {
		s.save(out, nil, nil)
	}
	s.touch(now, m)
	target := s.target(req.MemberID)
	resp := HeartbeatResponse{MemberID: req.MemberID, Epoch: s.epoch, Interval: s.g.set.ShareHeartbeat}
	if req.Topics != nil || req.Epoch != m.epoch || !m.assigned.equal(target) {
		resp.Assignment = (*[]TopicPartitions)(&target)
	}
	m.assigned = target
	if m.epoch != s.epoch {
		m.previousEpoch, m.epoch = req.Epoch, s.epoch
	}
	return resp
}

// update applies a heartbeat, and reports whether the stored member and its subscription changed.
func (m *shareMember) update(req *HeartbeatRequest) (changed, subscription bool) {
	changed = set(&m.ClientID, req.Client.ID)
	changed = set(&m.ClientHost, req.Client.Host) || changed
	if req.Rack != nil {
		changed = set(&m.Rack, *req.Rack) || changed
	}
	if req.Topics != nil {
		names := slices.Compact(slices.Sorted(slices.Values(*req.Topics)))
		subscription, m.Topics = !slices.Equal(m.Topics, names), names
	}
	return changed || subscription, subscription
}

func (s *shareGroup) touch(now time.Time, m *shareMember) {
	m.sessionDeadline = now.Add(s.g.set.ShareSession)
	s.due = earlier(s.due, m.sessionDeadline)
}

// refresh adopts a view of the topics. It starts a new epoch, and reports that, if the subscriptions or the subscribed
// topics have changed.
func (s *shareGroup) refresh(img Image, subscriptions bool) (newEpoch bool) {
	if !subscriptions && s.img != nil && s.img.Version() == img.Version() {
		return false
	}
	s.img = img
	var hash uint64
	var added []uuid.UUID
	for _, t := range s.subscribedTopics() {
		hash += hashTopic(t)
		if s.initial[t.ID] == 0 {
			s.initial[t.ID] = t.Partitions
			added = append(added, t.ID)
		}
	}
	s.addTopics(added)
	topicsChanged := set(&s.topicsHash, hash)
	if !topicsChanged && !subscriptions && len(added) == 0 {
		return false
	}
	s.epoch++
	s.targets = nil
	return true
}

func (s *shareGroup) addTopics(ids []uuid.UUID) {
	s.topics = slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(s.topics, ids)), compareIDs))
}

// remove removes members, and starts a new epoch.
func (s *shareGroup) remove(now time.Time, ids []string, out *Effects) {
	for _, id := range ids {
		delete(s.members, id)
	}
	if len(s.members) == 0 {
		s.since, s.due = now, time.Time{}
	}
	s.epoch, s.targets = s.epoch+1, nil
	s.save(out, nil, ids)
}

// tick removes the members whose sessions have ended.
func (s *shareGroup) tick(now time.Time, img Image, out *Effects) {
	var late []string
	s.due = time.Time{}
	for _, id := range slices.Sorted(maps.Keys(s.members)) {
		if deadline := s.members[id].sessionDeadline; deadline.After(now) {
			s.due = earlier(s.due, deadline)
		} else {
			late = append(late, id)
		}
	}
	if len(late) > 0 {
		s.remove(now, late, out)
	}
	if len(s.members) > 0 && s.refresh(img, false) {
		s.save(out, nil, nil)
	}
}

func (s *shareGroup) deadline() time.Time { return s.due }

func (s *shareGroup) renew(now time.Time) {
	for _, m := range s.members {
		s.touch(now, m)
	}
}

func (s *shareGroup) kind() Type { return Share }

func (s *shareGroup) size() int { return len(s.members) }

func (s *shareGroup) summary() Description {
	d := Description{
		ID: s.g.name, Type: Share, State: Stable, ProtocolType: string(Share), Protocol: shareAssignor,
		Epoch: s.epoch, AssignmentEpoch: s.epoch, Since: s.since, ShareTopics: s.topics,
	}
	if len(s.members) == 0 {
		d.State = Empty
	}
	return d
}

// describe adds the members, sorted by id. One that has not reached this coordinator yet is shown with its target.
func (s *shareGroup) describe() Description {
	d := s.summary()
	for _, id := range slices.Sorted(maps.Keys(s.members)) {
		m := s.members[id]
		member := MemberDescription{
			MemberID: id, Client: Client{m.ClientID, m.ClientHost}, Rack: m.Rack, Epoch: m.epoch, Topics: m.Topics,
			Assigned: m.assigned,
		}
		if m.epoch == 0 {
			member.Epoch, member.Assigned = s.epoch, s.target(id)
		}
		d.Members = append(d.Members, member)
	}
	return d
}
