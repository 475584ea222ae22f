package group

import (
	"maps"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// streamsMember is one thread of a Kafka Streams application. The partitions of member are its active tasks.
type streamsMember struct {
	member
	standby assignment
	// granted lists the active tasks that it holds, by the member epoch in which it received them.
	granted map[int32]partitionSet

	topologyEpoch int32
	process       string
	endpoint      *Endpoint
	tags          map[string]string

	// These are not stored.
	offsets, endOffsets map[streams.Task]int64 // it reports them again to a new coordinator
	shutdownBy          string                 // the member that has asked it to stop
	// unconfirmed is set from the group's load until its first heartbeat. If Redis went back in time, it may be long gone.
	unconfirmed bool
}

func (m *streamsMember) reconciledTo(epoch int32) bool {
	standbysDone := len(m.standby.revoking) == 0 && m.standby.assigned.equal(m.standby.target)
	return m.member.reconciledTo(epoch) && standbysDone
}

func (m *streamsMember) isRevoking() bool { return len(m.revoking) > 0 || len(m.standby.revoking) > 0 }

// update applies a heartbeat. It reports whether the stored member changed, and whether that may alter the targets.
func (m *streamsMember) update(req *HeartbeatRequest) (changed, reassign bool) {
	r := req.Streams
	joins := req.Epoch == joinEpoch

	m.unconfirmed = false
	changed = m.updateClient(req)
	if joins || r.Endpoint != nil {
		same := m.endpoint != nil && r.Endpoint != nil && *m.endpoint == *r.Endpoint
		changed = changed || !same
		m.endpoint = r.Endpoint
	}

	if joins {
		changed = set(&m.topologyEpoch, r.Topology.Epoch) || changed
		reassign = set(&m.process, r.Process)
	}
	if r.Tags != nil && !maps.Equal(m.tags, r.Tags) {
		m.tags = r.Tags
		reassign = true
	}

	if r.Offsets != nil {
		m.offsets = r.Offsets
	}
	if r.EndOffsets != nil {
		m.endOffsets = r.EndOffsets
	}
	return changed || reassign, reassign
}

// recordGrants brings granted up to date with the active tasks that the member holds.
func (m *streamsMember) recordGrants() {
	granted := map[int32]partitionSet{}
	fresh := m.assigned
	for epoch, tasks := range m.granted {
		if kept := tasks.filter(m.holds); len(kept) > 0 {
			granted[epoch] = kept
			fresh = fresh.minus(kept)
		}
	}

	if len(fresh) > 0 {
		granted[m.epoch] = granted[m.epoch].union(fresh)
	}
	m.granted = granted
}

// heldSince reports whether the member has held an active task without a break since an epoch.
func (m *streamsMember) heldSince(task topicPartition, since int32) bool {
	for epoch, tasks := range m.granted {
		if tasks.has(task) {
			return epoch <= since
		}
	}
	return false
}
