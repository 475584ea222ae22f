package group

import "time"

// checkCommit accepts commits from members in their current epoch, and from clients outside the group while it is
// empty. In this protocol a commit does not restart the session.
func (c *consumerGroup) checkCommit(_ time.Time, ref MemberRef, memberEpochs bool) error {
	m, err := c.committer(ref)
	switch {
	case m == nil:
		return err
	case m.classic == nil && !memberEpochs:
		return ErrUnsupportedVersion
	}
	return m.checkOffsetEpoch(ref.Generation)
}

func (m *consumerMember) checkOffsetEpoch(epoch int32) error {
	if m.classic != nil && epoch != m.epoch {
		return ErrIllegalGeneration
	}
	return m.member.checkOffsetEpoch(epoch)
}

func (c *consumerGroup) subscribed(topic string) bool { return c.subs.includes(topic) }

// summary names the assignor of the current targets, or else the default one.
func (c *consumerGroup) summary() Description {
	d := Description{
		ID: c.g.name, Type: Consumer, State: c.state, ProtocolType: consumerType, Protocol: c.assignor,
		Epoch: c.epoch, AssignmentEpoch: c.assignmentEpoch, Since: c.since,
	}
	if d.Protocol == "" {
		d.Protocol = c.g.set.Assignors[0]
	}
	return d
}

// describe adds the members, sorted by id.
func (c *consumerGroup) describe() Description {
	d := c.summary()
	d.Members = make([]MemberDescription, 0, len(c.members))
	for _, m := range c.sorted() {
		one := m.describe()
		one.Topics, one.Regexp = m.topics, m.regexp
		one.Assigned, one.Target = m.assigned, m.target
		one.Classic = m.classic != nil
		d.Members = append(d.Members, one)
	}
	return d
}
