package partition

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// logState describes where a log's records are. The partition's own is guarded by Partition.mu. Readers get a copy,
// which is safe because epochs and registry are replaced, never modified.
type logState struct {
	known            bool // loaded by a fence and still valid
	logStart         int64
	localStartOffset int64 // first offset in Redis
	tieredEnd        int64 // the remote tier has every record below this
	watermarks
	logEnd    int64 // log end offset
	inherited int64 // the log end at the takeover; the previous leader's high watermark may have reached it
	aborts    recentAborts
	epochs    []redisstream.Epoch
	registry  *redisstream.PartitionStatus // the segment registry as last read

	firstDirty int64                       // compaction has processed the records below this
	maxClean   redisstream.TimestampOffset // the largest timestamp among them
}

// watermarks bound what consumers may see.
type watermarks struct {
	high   int64 // high watermark
	stable int64 // last stable offset, counting only markers below high; may be below the log start
}

func (w watermarks) max(o watermarks) watermarks {
	return watermarks{max(w.high, o.high), max(w.stable, o.stable)}
}

// snapshot is the state of a log that one read works from.
type snapshot struct {
	logState
	epoch      int32
	leading    bool   // taken from the leader's memory
	cached     bool   // reads may use the batch cache
	generation uint64 // of the batch cache that matches it, if cached
	partial    bool   // high was lowered to where cached batches begin
	extraPages int    // that a reply from Redis may hold beyond the usual one
}

// updateBoundaries copies what a refresh may have changed in the partition's state.
func (s *snapshot) updateBoundaries(log *logState) {
	s.logStart = max(s.logStart, log.logStart)
	s.localStartOffset, s.tieredEnd = log.localStartOffset, log.tieredEnd
	s.firstDirty, s.maxClean = log.firstDirty, log.maxClean
}

// restore initializes the state from the registry of a log that ends at end.
func (s *logState) restore(status *redisstream.PartitionStatus, end int64) {
	s.epochs = status.Epochs
	s.logStart = min(max(status.LogStart, 0), end)
	s.localStartOffset = 0
	s.setRegistry(status)
	s.aborts = recentAborts{}
	if status.OldestAbort > 0 {
		s.aborts.from = end
	}
}

// resume sets the log end that a fence found. With replicas, the high watermark stays at the offset that they have
// confirmed.
func (s *logState) resume(end, confirmed watermarks, replicated bool) {
	s.known = true
	s.logEnd = end.high
	s.watermarks = end
	if high := max(confirmed.high, s.logStart); replicated && high < end.high {
		s.watermarks = watermarks{high, min(confirmed.stable, end.stable)}
	}
}

func (s *logState) setRegistry(registry *redisstream.PartitionStatus) {
	s.registry = registry
	s.setTierBounds(registry.LocalStart, registry.TieredEnd)
}

// setTierBounds takes a local start and a tiered end that were read together. Replies on different connections can
// overtake each other. The local start only rises, so a lower one reveals an older reply, whose tiered end could leave a
// gap between the tiers. The tiered end cannot order the replies, because it falls when the table is cut or detached.
func (s *logState) setTierBounds(localStart, tieredEnd int64) {
	if localStart >= s.localStartOffset {
		s.localStartOffset, s.tieredEnd = localStart, tieredEnd
	}
}

// isOpen reports whether the registry as last read has this open segment.
func (s *logState) isOpen(segment int64) bool { return s.registry != nil && s.registry.Open == segment }

// addSegment records that the open segment was sealed.
func (s *logState) addSegment(sealed redisstream.Segment) {
	next := *s.registry
	next.Segments = append(slices.Clone(next.SegmentsFrom(s.logStart)), sealed)
	next.Open = sealed.Number + 1
	s.registry = &next
}

// sealedEnd returns the offset after the last sealed segment.
func (s *logState) sealedEnd() int64 {
	if v := s.registry; v != nil && len(v.Segments) > 0 {
		return v.Segments[len(v.Segments)-1].Last + 1
	}
	return 0
}

// localStart returns the first offset that can be read from Redis.
func (s *logState) localStart() int64 { return max(s.localStartOffset, s.logStart) }

// setStart moves the log start and returns the leader epochs that have no records left.
func (s *logState) setStart(start int64) (ended []int32) {
	s.logStart = start
	for len(s.epochs) > 1 && s.epochs[1].Start <= start {
		ended = append(ended, s.epochs[0].Epoch)
		s.epochs = s.epochs[1:]
	}
	return ended
}

func (s *logState) bounds(epoch int32) Bounds {
	return Bounds{
		LogStart: s.logStart, LocalStart: s.localStart(), TieredEnd: s.tieredEnd, LogEnd: s.logEnd,
		HighWatermark: s.high, LastStable: min(max(s.stable, s.logStart), s.high), CatchingUp: s.high < s.inherited,
		LeaderEpoch: epoch,
	}
}

// status summarises a partition's state in memory.
type status struct {
	Bounds        // as last known
	known    bool // Bounds are still valid
	current  bool // and this broker leads
	logLost  bool
	closeErr error
	server   redisio.Identity // of the last term
	epochs   []redisstream.Epoch
}

// ledOnOther reports whether the last term was on another server, so that the next one needs a new leader epoch.
func (s status) ledOnOther(server redisio.Identity) bool {
	return s.server != redisio.Identity{} && s.server != server
}

// minEnd returns an offset that the log is known to have reached.
func (s status) minEnd() int64 { return max(s.LogEnd, s.TieredEnd) }

// logStart returns the log start offset, or -1.
func (s status) logStart() int64 {
	if !s.known {
		return -1
	}
	return s.LogStart
}

// wakeBelow returns the offset below which watchers are woken: all of them if the high watermark is unknown.
func (s status) wakeBelow() int64 {
	if !s.known {
		return maxOffset
	}
	return s.HighWatermark
}

// epochOf finds the leader epoch that the record at offset was written under, and the offset at which it ends.
func epochOf(epochs []redisstream.Epoch, offset int64) (epoch int32, until int64) {
	until = maxOffset
	for i := len(epochs) - 1; i >= 0; i-- {
		if epochs[i].Start <= offset {
			return epochs[i].Epoch, until
		}
		until = epochs[i].Start
	}
	return 0, until
}

// endOfEpoch implements OffsetForLeaderEpoch (KIP-320). It returns the largest epoch that is not above the requested
// one, and that epoch's end offset.
func endOfEpoch(epochs []redisstream.Epoch, current, requested int32, end int64) (epoch int32, offset int64) {
	if requested == current {
		return requested, end
	}
	if len(epochs) == 0 || epochs[len(epochs)-1].Epoch < current { // no fence has begun the current epoch yet
		epochs = append(slices.Clip(epochs), redisstream.Epoch{Epoch: current, Start: end})
	}

	i, found := slices.BinarySearchFunc(epochs, requested, func(e redisstream.Epoch, a int32) int {
		return cmp.Compare(e.Epoch, a)
	})
	if found {
		i++
	}
	switch {
	case i == len(epochs) || requested < 0:
		return -1, -1
	case i == 0:
		return requested, epochs[0].Start
	}
	return epochs[i-1].Epoch, epochs[i].Start
}
