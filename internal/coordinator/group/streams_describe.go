package group

import "github.com/korvet-io/korvet/internal/coordinator/streams"

func (s *streamsGroup) summary() Description {
	d := Description{
		ID: s.g.name, Type: Streams, State: s.state, ProtocolType: string(Streams), Protocol: streams.Assignor,
		Epoch: s.epoch, AssignmentEpoch: s.assignmentEpoch, Since: s.since,
	}
	if s.state != Empty && s.tasks.plan.Problem != nil {
		d.State = NotReady
	}
	return d
}

// describe adds the topology, and the members sorted by id.
func (s *streamsGroup) describe() Description {
	d := s.summary()
	d.Streams = &StreamsDescription{Topology: s.tasks.topology, Plan: s.tasks.plan}

	for _, m := range s.sorted() {
		one := m.describe()
		one.Streams = &StreamsMemberDescription{
			TopologyEpoch: m.topologyEpoch, Process: m.process, Endpoint: m.endpoint, Tags: m.tags,
			Offsets: m.offsets, EndOffsets: m.endOffsets,
			Assigned: s.tasks.assignment(m.assigned, m.standby.assigned),
			Target:   s.tasks.assignment(m.target, m.standby.target),
		}
		d.Members = append(d.Members, one)
	}
	return d
}
