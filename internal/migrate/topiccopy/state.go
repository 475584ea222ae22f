package topiccopy

import (
	"fmt"
	"slices"
)

// state is a migration's state, as replayed from its journal.
type state struct {
	begin      *Begin
	targetID   string
	runs       int
	lastRun    Run
	pos        []int64 // by source partition: everything below is in a round
	rounds     int64
	records    int64 // in all rounds, including replacements
	cutover    *Cutover
	groups     []string // whose offsets were translated
	resolver   *resolver
	onAppended func(intent) error // called for each batch that is known to be in the target
}

func newState(onAppended func(intent) error) *state {
	return &state{resolver: newResolver(), onAppended: onAppended}
}

// apply applies the next journal entry.
func (s *state) apply(offset int64, e Entry) error {
	if err := s.take(e); err != nil {
		return fmt.Errorf("journal at offset %d: %w", offset, err)
	}
	return nil
}

func (s *state) take(e Entry) error {
	switch {
	case e.Run != nil:
		s.runs++
		s.lastRun = *e.Run
	case e.Begin != nil && s.begin != nil, e.Begin == nil && s.begin == nil:
		return fmt.Errorf("the start entry must come first, and only once")
	case e.Begin != nil:
		s.begin = e.Begin
		s.pos = slices.Clone(e.Begin.Starts)
	case e.Target != nil:
		s.targetID = e.Target.ID
	case e.Cutover != nil:
		return s.cut(e.Cutover)
	case e.Group != nil:
		s.groups = append(s.groups, e.Group.Name)
	case e.Round != nil:
		return s.round(e.Round)
	}
	return nil
}

// round applies a round. Its slices must start where the previous ones ended, or the journal would not prove that the
// whole source was copied.
func (s *state) round(r *Round) error {
	for _, slice := range r.Slices {
		if int(slice.Partition) >= len(s.pos) {
			return fmt.Errorf("partition %d of the source, which had %d", slice.Partition, len(s.pos))
		}
		if !r.Replaces && slice.From != s.pos[slice.Partition] {
			return fmt.Errorf("partition %d of the source continues at %d, not at %d", slice.Partition, slice.From,
				s.pos[slice.Partition])
		}
		s.pos[slice.Partition] = max(s.pos[slice.Partition], slice.To)
	}
	for _, p := range r.Parts {
		if p.Target >= s.begin.Partitions {
			return fmt.Errorf("partition %d of the target, which has %d", p.Target, s.begin.Partitions)
		}
		s.records += p.Count
	}
	s.rounds++
	return s.resolver.add(r, s.onAppended)
}

func (s *state) cut(c *Cutover) error {
	if len(c.Target) != int(s.begin.Partitions) || len(c.Source) != len(s.pos) {
		return fmt.Errorf("the cutover entry has the wrong number of partitions")
	}
	s.cutover = c
	return s.settleAll(c.Target)
}

// settleAll resolves the last batch of each target partition, given the partitions' end offsets.
func (s *state) settleAll(ends []int64) error {
	for t, end := range ends {
		candidates := s.resolver.candidates[int32(t)]
		if len(candidates) == 0 {
			continue
		}
		if err := s.resolver.settle(int32(t), end, s.onAppended); err != nil {
			return err
		}
	}
	return nil
}
