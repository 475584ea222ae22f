package group

import "time"

// Member epochs with a special meaning (KIP-848).
const (
	joinEpoch        int32 = 0
	leaveEpoch       int32 = -1
	staticLeaveEpoch int32 = -2
)

// memberState is a member's progress toward its target.
type memberState int8

const (
	memberStable     memberState = iota // owns the whole target of its epoch
	memberUnrevoked                     // must revoke partitions, and keeps its epoch until it has
	memberUnreleased                    // waits for other members to release partitions
)

// member is what the members of consumer groups and of streams groups have in common.
type member struct {
	id, instance string
	client       Client
	rack         string
	rebalance    time.Duration // how long it may take to revoke partitions

	epoch, previousEpoch int32
	state                memberState
	assignment
	deadlines
}

// assignment is the partitions that a member has, and those that it should have.
type assignment struct {
	target   partitionSet
	assigned partitionSet // partitions that it may consume
	revoking partitionSet // partitions that it must revoke and may still be consuming
}

// holds reports whether the member may be consuming a partition.
func (a *assignment) holds(tp topicPartition) bool { return a.assigned.has(tp) || a.revoking.has(tp) }

// holdsSame reports whether a and b differ at most in their targets.
func (a *assignment) holdsSame(b *assignment) bool {
	return a.assigned.equal(b.assigned) && a.revoking.equal(b.revoking)
}

func (m *member) common() *member { return m }

func (m *member) reconciledTo(epoch int32) bool {
	return m.state == memberStable && m.epoch == epoch
}

// setEpoch moves the member to an epoch. The previous one remains valid in case the response is lost.
func (m *member) setEpoch(epoch int32) {
	if epoch != m.epoch {
		m.previousEpoch, m.epoch = m.epoch, epoch
	}
}

// checkEpoch validates a heartbeat's member epoch. It accepts the previous epoch if the response with the current one
// may have been lost, that is, if the member reports only partitions that are assigned to it.
func (m *member) checkEpoch(epoch int32, owned *[]TopicPartitions) error {
	if epoch == joinEpoch || epoch == m.epoch {
		return nil
	}

	unassigned := func(tp topicPartition) bool { return !m.assigned.has(tp) }
	oneBehind := epoch == m.previousEpoch && epoch < m.epoch
	if oneBehind && owned != nil && !anyOf(*owned, unassigned) {
		return nil
	}
	return ErrFencedMemberEpoch
}

// checkOffsetEpoch validates the member epoch of a request for offsets.
func (m *member) checkOffsetEpoch(epoch int32) error {
	if epoch != m.epoch {
		return ErrStaleMemberEpoch
	}
	return nil
}

// replaceable reports whether a joining member may take over this member's instance id.
func (m *member) replaceable() bool { return m.epoch == staticLeaveEpoch }

// updateClient applies the fields of a heartbeat that describe the client, and reports whether any changed.
func (m *member) updateClient(req *HeartbeatRequest) bool {
	changed := set(&m.client, req.Client)
	if req.Rack != nil {
		changed = set(&m.rack, *req.Rack) || changed
	}
	if req.Rebalance >= 0 {
		changed = set(&m.rebalance, req.Rebalance) || changed
	}
	return changed
}

// describe describes the member without its partitions.
func (m *member) describe() MemberDescription {
	return MemberDescription{MemberID: m.id, InstanceID: m.instance, Client: m.client, Rack: m.rack, Epoch: m.epoch}
}

// set sets a field and reports whether it changed.
func set[T comparable](field *T, v T) bool {
	changed := *field != v
	*field = v
	return changed
}
