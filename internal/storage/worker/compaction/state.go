package compaction

import (
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// state is a partition's compaction state, derived from its status without further commands. Offsets below firstDirty
// have been through a pass.
type state struct {
	cfg           *topicconfig.Effective
	now           uint64
	start         int64 // log start offset
	firstDirty    int64
	end           int64
	kept          int64  // records below firstDirty
	cleanBeforeMs uint64 // all records appended before this are clean
	cutoff        uint64 // records appended before this may be compacted now
	tombstones    []redisstream.TombstoneRange
	hasTable      bool // the topic was tiered, and its table may still have the records that tombstones supersede

	throttled  bool   // producers are waiting for memory
	lastPassMs uint64 // when the last pass ended
}

func newState(t *tick.Target) state {
	status := &t.Status
	c := &status.Compaction
	s := state{
		cfg: t.Config, now: status.Now, start: status.LogStart, end: t.End(),
		firstDirty: max(c.FirstDirty, status.LogStart), kept: c.CleanRecords, cleanBeforeMs: c.CleanBeforeMs,
		tombstones: c.Tombstones, throttled: t.Throttled, lastPassMs: c.LastPassMs, hasTable: status.CompactedTier,
	}
	switch {
	case c.FirstDirty < status.LogStart: // all of the clean part was trimmed
		s.kept = 0
	case len(status.Segments) == 0 && status.Layout == record.RecordLayout: // part of it may have been trimmed
		s.kept = max(0, status.Length-(s.end-s.firstDirty))
	}
	// A new leader's fence must find the newest append intact. Its records share one millisecond, so all records of
	// that millisecond are left alone.
	s.cutoff = status.Last.Ms
	if status.Length == 0 && len(status.Segments) > 0 {
		s.cutoff = status.Segments[len(status.Segments)-1].LastMs
	}
	if lag := uint64(t.Config.MinCompactionLagMs); lag > 0 {
		s.cutoff = min(s.cutoff, status.Now-min(status.Now, lag)+1)
	}
	return s
}

// mayBeDue reports whether a pass may be due, so that it is worth asking Redis how many dirty records can be compacted.
// An idle log therefore costs no command.
func (s *state) mayBeDue() bool {
	return s.cutoff > s.cleanBeforeMs && s.firstDirty < s.end && (s.dirtyEnough(s.end) || s.overdue(s.cleanBeforeMs))
}

// dirtyEnough reports whether the log below an offset is dirty enough for a pass. As in Kafka, the ratio must exceed
// min.cleanable.dirty.ratio. It counts records and not bytes, which assumes that they have the same mean size.
func (s *state) dirtyEnough(to int64) bool {
	dirty := float64(to - s.firstDirty)
	ratio := dirty / (dirty + float64(s.kept))
	dueUnderPressure := s.throttled && (ratio > throttledRatio || s.rested())
	return dirty > 0 && (ratio > s.cfg.MinCleanableDirtyRatio || dueUnderPressure)
}

// Under pressure any dirty record makes a pass due. A pass reads the whole log, so below throttledRatio it first waits
// a millisecond for every restRecords clean records, which is several times as long as reading them takes. Redis thus keeps
// most of its time for clients.
const (
	throttledRatio = 0.05
	restRecords    = 20
)

func (s *state) rested() bool { return s.now >= s.lastPassMs+uint64(s.kept/restRecords) }

// overdue reports whether a record appended at ms has been dirty for max.compaction.lag.ms.
func (s *state) overdue(ms uint64) bool {
	return s.now > ms && s.now-ms > uint64(s.cfg.MaxCompactionLagMs)
}

// expired reports whether consumers have had delete.retention.ms to read tombstones that became clean at ms. If the topic
// was once tiered, its tombstones stay: its table may still have the deleted keys, which would otherwise come back.
func (s *state) expired(ms uint64) bool {
	return !s.hasTable && s.now > ms && s.now-ms > uint64(s.cfg.DeleteRetentionMs)
}

// tombstonesDue reports whether a pass is due just to remove tombstones. As in Kafka, that is when the newest of them
// has expired. Until then, the regular passes remove the expired ones.
func (s *state) tombstonesDue() bool {
	for _, t := range slices.Backward(s.tombstones) {
		if t.Count > 0 && t.End > s.start {
			return s.expired(t.FoundMs)
		}
	}
	return false
}
