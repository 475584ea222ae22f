package planner

import (
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// lagChecks is the minimum number of checks of a topic within its target lag.
const lagChecks = 4

// LagInterval is the time between two checks of a topic; ok is false if it has no target lag.
func LagInterval(c *topicconfig.Effective, tickInterval time.Duration) (interval time.Duration, ok bool) {
	ms := min(c.RemoteTargetLagMs/lagChecks, tickInterval.Milliseconds())
	return time.Duration(ms) * time.Millisecond, c.RemoteStorage && !c.RemoteCopyDisable && c.RemoteTargetLagMs > 0
}

// lagDue reports whether the open segment must be sealed at a time for its first record to reach the table within the
// target lag. The segment may stay open only if the next check, one interval from now, would still leave half an
// interval for the copy.
func (p Partition) lagDue(nowMs uint64, tickInterval time.Duration) bool {
	interval, ok := LagInterval(p.Config, tickInterval)
	age := int64(nowMs) - int64(p.Status.First.Ms)
	return ok && p.Status.Length > 0 && age+interval.Milliseconds()*3/2 >= p.Config.RemoteTargetLagMs
}

// laggingTopics returns the topics of which a partition is due for the target lag. All their partitions are sealed
// together. Otherwise these drift apart, and each check ends in a commit.
func (in *Input) laggingTopics() map[uuid.UUID]bool {
	if !in.considers(TargetLag) {
		return nil
	}
	lagging := map[uuid.UUID]bool{}
	for _, p := range in.Partitions {
		if p.lagDue(p.Status.Now, in.Tick) {
			lagging[p.Ref.ID] = true
		}
	}
	return lagging
}

// atSegmentLimit reports whether the open segment must be sealed at a time: by segment.ms or segment.bytes. A leader
// does that when it appends, so this matters mostly for idle partitions. An empty segment is never sealed.
func (p Partition) atSegmentLimit(nowMs uint64) bool {
	c := p.Config
	if !c.Segmented || p.Status.Length == 0 {
		return false
	}
	old := c.SegmentMs >= 0 && nowMs >= p.Status.First.Ms+uint64(c.SegmentMs)
	large := c.SegmentBytes >= 0 && p.OpenBytes+p.Status.Referenced >= c.SegmentBytes
	return old || large
}
