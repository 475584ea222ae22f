package copying

import (
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// The copier caches each table's end offsets. This saves object store requests while there is nothing to copy, and
// gives the lag metrics.

// cachedEnds returns the table's end offsets as last read, or a partition's tiered end in Redis where that is higher.
func (c *Copier) cachedEnds(j *Job) map[int32]int64 {
	c.mu.Lock()
	ends := maps.Clone(c.ends[j.Topic.ID])
	c.mu.Unlock()
	if ends == nil {
		ends = map[int32]int64{}
	}
	for i := range j.Targets {
		t := &j.Targets[i]
		ends[t.Ref.Partition] = max(ends[t.Ref.Partition], t.Status.TieredEnd)
	}
	return ends
}

func (c *Copier) cacheEnds(j *Job, state *tables.State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ends[j.Topic.ID] = state.Ends
}

// tieredEndsLag reports whether the table holds more of some partition than its tiered end in Redis says.
func (c *Copier) tieredEndsLag(j *Job) bool {
	ends := c.cachedEnds(j)
	for i := range j.Targets {
		if t := &j.Targets[i]; ends[t.Ref.Partition] > t.Status.TieredEnd {
			return true
		}
	}
	return false
}

// Lag reports to the observer how far the tables are behind their logs, and drops the state of topics without a job.
func (c *Copier) Lag(jobs []Job) {
	segments, offsets := map[string]int64{}, map[string]int64{}
	oldest := map[string]time.Duration{}
	exists, active := map[uuid.UUID]bool{}, map[uuid.UUID]bool{}
	compacted := map[string]bool{}
	for i := range jobs {
		j := &jobs[i]
		if j.Topic.Config.Compact {
			compacted[j.Topic.ID.String()] = true
		}
		exists[j.Topic.ID] = true
		active[j.Topic.ID] = !c.Disabled(j)
		ends := c.cachedEnds(j)
		var topicSegments, topicOffsets int64
		var topicOldest time.Duration
		for k := range j.Targets {
			t := &j.Targets[k]
			end := ends[t.Ref.Partition]
			list := uncopied(t, end)
			topicOffsets += max(0, t.End()-max(end, t.Status.LogStart))
			topicSegments += int64(len(list))
			if len(list) > 0 {
				age := time.Duration(t.Status.Now-min(list[0].LastMs, t.Status.Now)) * time.Millisecond
				topicOldest = max(topicOldest, age)
			}
		}
		segments[j.Topic.Name] = topicSegments
		offsets[j.Topic.Name] = topicOffsets
		oldest[j.Topic.Name] = topicOldest
	}
	c.Observer.CopyLag(segments, oldest)
	c.Observer.CopyLagOffsets(offsets)
	c.Keys.Retain(func(topicID string) bool { return compacted[topicID] })
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.ends, func(id uuid.UUID, _ map[int32]int64) bool { return !exists[id] })
	maps.DeleteFunc(c.compared, func(ref partition.Ref, _ comparison) bool { return !exists[ref.ID] })
	maps.DeleteFunc(c.stuck, func(ref partition.Ref, _ bool) bool { return !exists[ref.ID] })
	// A disabled topic gets no round that would clear its failure.
	maps.DeleteFunc(c.failures, func(id uuid.UUID, _ string) bool { return !active[id] })
}

// Disabled reports whether a topic gets no more rounds: its copying is turned off, its table has been compared with its
// logs, and no references are left to copy.
func (c *Copier) Disabled(j *Job) bool {
	return j.Topic.Config.RemoteCopyDisable && c.allVerified(j) &&
		!slices.ContainsFunc(j.Targets, func(t tick.Target) bool {
			return len(tick.ThroughReferences(uncopied(&t, t.Status.TieredEnd))) > 0
		})
}

// Pending returns the targets that a round over a topic must read, or none if it would have nothing to do.
func (c *Copier) Pending(j *Job) []tick.Target {
	if c.Disabled(j) {
		return nil
	}
	ends := c.cachedEnds(j)
	pending := func(t tick.Target) bool {
		end := ends[t.Ref.Partition]
		_, due := planCopy(&t, end, 0)
		unrecorded := end > t.Status.TieredEnd
		mayBeDue := len(uncopied(&t, end)) > 0 && (j.Urgent || usesLagBytes(&t))
		return due || unrecorded || mayBeDue
	}
	c.mu.Lock()
	_, failing := c.failures[j.Topic.ID]
	c.mu.Unlock()
	switch {
	case failing:
		return j.Targets
	case c.allVerified(j) && !slices.ContainsFunc(j.Targets, pending):
		return nil
	}
	return slices.DeleteFunc(slices.Clone(j.Targets), func(t tick.Target) bool {
		return t.Idle && t.Verified && !pending(t)
	})
}
