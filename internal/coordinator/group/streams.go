package group

import (
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// streamsGroup is the group of a Kafka Streams application (KIP-1071). Its members are the application's threads. Its
// active tasks are the roster's partitions, and its epoch rises with every change of members, tasks or rules.
type streamsGroup struct {
	roster[*streamsMember]
	g     *Group
	tasks *taskIndex

	rules streams.Rules // of the group epoch
	// delayedUntil is when the initial delay ends, which lets the members of a starting application share one assignment.
	delayedUntil time.Time

	endpoints *endpointList // nil if it has to be built
}

func newStreams(g *Group, now time.Time) *streamsGroup {
	s := &streamsGroup{roster: newRoster[*streamsMember](now), g: g, tasks: newTaskIndex(&streams.Topology{})}
	s.epoch, s.assignmentEpoch = firstEpoch, firstEpoch
	return s
}

// asStreamsGroup returns the group's streams state machine. A classic group without members gets a new one, which the
// caller installs in g.m once a member has joined. Its offsets stay.
//
// A running member therefore gets ErrUnknownMember if Redis has lost its group, and joins again. Kafka's
// GROUP_ID_NOT_FOUND would stop the application.
func (g *Group) asStreamsGroup(now time.Time) (*streamsGroup, error) {
	switch m := g.m.(type) {
	case *streamsGroup:
		return m, nil
	case *classicGroup:
		if m.size() > 0 {
			return nil, fmt.Errorf("%w: %s has members with group.protocol=classic: stop them, and wait until their "+
				"sessions have ended", ErrUnsupportedMigration, g.name)
		}
		s := newStreams(g, now)
		for _, id := range m.storedIDs() {
			s.unsaved.remove(id)
		}
		return s, nil
	}
	return nil, fmt.Errorf("%w: %s is a %s group", ErrUnsupportedMigration, g.name, g.Type())
}

func (s *streamsGroup) kind() Type { return Streams }

func (s *streamsGroup) classic() classicProtocol {
	if len(s.members) > 0 {
		return noClassic{}
	}
	return backToClassic{g: s.g}
}

// backToClassic turns a streams group without members into a classic one when a classic member joins.
type backToClassic struct {
	noClassic
	g *Group
}

func (b backToClassic) join(now time.Time, req JoinRequest, to Ticket, out *Effects) {
	classic := newClassic(b.g, now)
	classic.join(now, req, to, out)
	if !classic.unused { // a refused join changes nothing
		b.g.m = classic
	}
}

func (s *streamsGroup) consumerHeartbeat(_ time.Time, _ Image, _ HeartbeatRequest, to Ticket, out *Effects) {
	err := fmt.Errorf("%w: %s is a streams group", ErrUnsupportedMigration, s.g.name)
	respondHeartbeat(out, to, HeartbeatResponse{Err: err})
}

// tick removes expired members and checks for topic changes.
func (s *streamsGroup) tick(now time.Time, img Image, out *Effects) {
	s.updateImage(img)

	late := s.expired(now)
	for _, m := range late {
		s.drop(m)
	}
	if len(late) > 0 {
		s.bumpEpoch()
	}

	s.finishEvent(now, out)
}

func (s *streamsGroup) renew(now time.Time) {
	for _, m := range s.members {
		s.timers.restart(now, &m.member, s.g.set.Streams.Session)
	}
}

// finishEvent updates the group's state and emits the unsaved changes. Every event that changes the group ends with it.
func (s *streamsGroup) finishEvent(now time.Time, out *Effects) {
	if !s.changed() {
		return
	}

	s.endpoints = nil
	s.enter(s.progress(), now)
	if s.state == Empty {
		s.targetsComputed(time.Time{})
	}

	var record []byte
	if s.recordChanged() { // the topology can be large, so it is not written for each step of each member
		record = s.encode()
	}
	s.save(record, out)
}
