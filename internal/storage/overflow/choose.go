package overflow

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

const (
	// The candidates together must hold a worthPart of maxmemory, or a fullWorthPart if Redis is full. Otherwise other
	// data has filled Redis, and tiering them would not help.
	worthPart     = 20
	fullWorthPart = 256
	// marginPart is the part of the high-water mark that an overflow frees below it, so that the next is not due at once.
	marginPart = 6
)

// choose returns the largest topics that may overflow, until the memory that tiering cannot free is well below the
// high-water mark. It returns none unless that memory is above the mark. certain means that the untiered topics alone
// exceed the mark. Otherwise buffers, or segments that Redis is still freeing, may have tipped the balance.
func choose(topics []*metadata.Topic, s *pressure.Snapshot, highWater int) (chosen []*metadata.Topic, certain bool) {
	sizes := s.ByName()
	size := func(t *metadata.Topic) int64 { return sizes[t.Name].Bytes }
	var candidates []*metadata.Topic
	var untiered, movable int64
	fixed := s.Used
	for _, t := range topics {
		if c := &t.Config; c.RemoteStorage && !c.RemoteCopyDisable {
			fixed -= size(t)
			if s.Full() { // other topics make room for a large transaction
				fixed += sizes[t.Name].Held
			}
			continue
		}
		untiered += size(t)
		if t.Config.MayOverflow && size(t) > 0 {
			candidates = append(candidates, t)
			movable += size(t)
		}
	}
	mark := s.Limit * int64(highWater) / 100
	worth := s.Limit / worthPart
	if s.Full() {
		worth = s.Limit / fullWorthPart
	}
	if s.Limit == 0 || fixed <= mark || movable < worth {
		return nil, false
	}
	slices.SortStableFunc(candidates, func(a, b *metadata.Topic) int { return cmp.Compare(size(b), size(a)) })
	for _, t := range candidates {
		if fixed <= mark-mark/marginPart || movable < worth/2 {
			break
		}
		chosen = append(chosen, t)
		fixed -= size(t)
		movable -= size(t)
	}
	return chosen, untiered > mark
}
