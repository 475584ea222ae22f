package planner

import (
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// MaxReferenceAge is how long a segment with references stays open, whatever its topic's settings: it keeps the L0
// objects of all topics from being collected.
const MaxReferenceAge = 15 * time.Minute

const (
	// inlineSealShare: open segments are sealed when their inline batches take a quarter of the share.
	inlineSealShare = 4
	// A stream of references takes at most referenceBytes for each, and streamBytes for itself.
	referenceBytes = 128
	streamBytes    = 8 << 10
)

// inlineThreshold returns the bytes of inline batches above which this worker acts.
func (in *Input) inlineThreshold() int64 {
	return in.ownPart(in.Memory.InlineShare(in.InlineBytes)) / inlineSealShare
}

// largestInline picks the open segments with the most inline batches, once those fill their part of the share. Nothing
// is dropped for this reason, because the end of their copy does that.
func (in *Input) largestInline() []int {
	inlineBytes := func(i int) int64 {
		p := in.Partitions[i]
		return p.OpenBytes - p.Status.Length*referenceBytes - streamBytes
	}
	var candidates []int
	var open int64
	for i, p := range in.Partitions {
		if p.OpenReferences() && inlineBytes(i) > 0 {
			candidates = append(candidates, i)
			open += inlineBytes(i)
		}
	}
	if open <= in.inlineThreshold() {
		return nil
	}
	return pickLargest(candidates, open, inlineBytes)
}

// inlineBacklog reports whether the sealed segments that wait for their copies fill their part of the share.
func (in *Input) inlineBacklog() bool {
	var sealed int64
	for _, p := range in.Partitions {
		for _, seg := range tick.ThroughReferences(p.Uncopied()) {
			sealed += p.SealedBytes[seg.Number]
		}
	}
	return sealed > in.inlineThreshold()
}

// dueReferences picks the open segments with references to seal. A copy round downloads each L0 object once for all
// segments that were sealed together. All such segments of a topic are therefore sealed at once, with those of other
// topics that are halfway to being due.
func (in *Input) dueReferences() (picked []int) {
	lastSeals := in.lastSealMidpoints()
	topics := map[uuid.UUID]bool{} // those that are due or halfway
	anyDue := false
	for _, p := range in.Partitions {
		if !p.OpenReferences() {
			continue
		}
		leftBehind := p.Status.First.Ms < lastSeals[p.Ref.ID]
		if leftBehind || p.referencesDue(p.Status.Now, in.Tick) {
			topics[p.Ref.ID] = true
			anyDue = true
		} else if p.referencesDue(p.atTwiceItsAge(), in.Tick) {
			topics[p.Ref.ID] = true
		}
	}
	if !anyDue {
		return nil
	}
	for i, p := range in.Partitions {
		if topics[p.Ref.ID] && p.OpenReferences() {
			picked = append(picked, i)
		}
	}
	return picked
}

// referencesDue reports whether an open segment with references must be sealed at a time.
func (p Partition) referencesDue(nowMs uint64, tickInterval time.Duration) bool {
	tooOld := nowMs >= p.Status.First.Ms+uint64(MaxReferenceAge.Milliseconds())
	return tooOld || p.atSegmentLimit(nowMs) || p.lagDue(nowMs, tickInterval)
}

// atTwiceItsAge returns the time, in ms, at which the open segment is twice as old as it is now.
func (p Partition) atTwiceItsAge() uint64 {
	age := p.Status.Now - min(p.Status.First.Ms, p.Status.Now)
	return p.Status.Now + age
}

// lastSealMidpoints returns, by topic, the middle append time of its newest uncopied segment with references. Open
// segments that began before that time were left behind when a leader rolled a single partition. One that
// began later belongs with the next seal.
func (in *Input) lastSealMidpoints() map[uuid.UUID]uint64 {
	midpoints := map[uuid.UUID]uint64{}
	for _, p := range in.Partitions {
		for _, seg := range tick.ThroughReferences(p.Uncopied()) {
			midpoints[p.Ref.ID] = max(midpoints[p.Ref.ID], (seg.FirstMs+seg.LastMs)/2)
		}
	}
	return midpoints
}
