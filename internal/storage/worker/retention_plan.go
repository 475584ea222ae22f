package worker

import (
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// The functions in this file decide which retention steps are due from a partition's status. They send no commands.

// defaultSegmentBytes stands in for segment.bytes if the topic has none.
const defaultSegmentBytes = 128 << 20

// expiredStart returns the log start that retention.ms requires, counting whole segments. If a segment has records on
// both sides of the cutoff, search is true and the caller must find the first record to keep in segment straddling (-1
// for the open segment).
func expiredStart(t *tick.Target, cutoff uint64) (start int64, straddling int64, search bool) {
	status := &t.Status
	start = status.LogStart
	for _, seg := range status.Segments {
		if seg.LastMs >= cutoff {
			return start, seg.Number, seg.FirstMs < cutoff
		}
		start = max(start, seg.Last+1)
	}
	switch {
	case status.Length == 0 || status.First.Ms >= cutoff:
		return start, 0, false
	case status.Last.Ms < cutoff:
		return max(start, t.End()), 0, false
	}
	return start, -1, true
}

// oversizeStart returns the log start that retention.bytes requires: the oldest segments are dropped as long as the
// rest still reaches the limit. excess is the number of bytes that remain to be trimmed from segment number (-1 for the
// open segment).
func oversizeStart(t *tick.Target, z *size) (start int64, excess int64, number int64) {
	status := &t.Status
	limit := t.Config.RetentionBytes
	start = status.LogStart
	if !t.Config.Delete || limit < 0 {
		return start, 0, -1
	}
	rest := z.open + status.Referenced
	segments := t.Uncopied() // table maintenance accounts for copied segments
	for _, seg := range segments {
		rest += t.BytesInLog(seg, z.sealed[seg.Number]+seg.Referenced)
	}
	for _, seg := range segments {
		bytes := t.BytesInLog(seg, z.sealed[seg.Number]+seg.Referenced)
		if rest-bytes < limit {
			if !isHuge(t, bytes) {
				return start, 0, -1
			}
			return start, rest - limit, seg.Number
		}
		rest -= bytes
		start = max(start, seg.Last+1)
	}
	return start, rest - limit, -1
}

// isHuge reports whether a sealed segment is far above segment.bytes, as a formerly unsegmented stream can be. Such a
// segment is trimmed instead of waiting until it can be dropped whole.
func isHuge(t *tick.Target, bytes int64) bool { return bytes > 2*segmentBytes(t) }

func segmentBytes(t *tick.Target) int64 {
	if t.Config.SegmentBytes > 0 {
		return t.Config.SegmentBytes
	}
	return defaultSegmentBytes
}

// droppable lists the oldest sealed segments that lie below the log start, or that are copied and past local retention.
// Two kinds of copied segment do not wait for local retention: those with references, which keep the L0 objects of all
// topics from being collected, and those with records that were deleted from the table. The list ends at the first
// segment that must stay, because Redis always holds an unbroken suffix of the log.
func droppable(t *tick.Target, z *size) []redisstream.Segment {
	list := t.Status.Segments
	rest := z.total()
	copiedReferences := 0
	if t.Config.RemoteStorage {
		copiedReferences = len(tick.ThroughReferences(t.VerifiedCopies()))
	}
	n := 0
	for ; n < len(list); n++ {
		seg := list[n]
		rest -= z.sealed[seg.Number]
		retained := seg.Last >= t.Status.LogStart && !localRetentionExpired(t, seg, rest)
		if n >= copiedReferences && retained && !t.HoldsErased(seg) {
			break
		}
	}
	return list[:n]
}

// localRetentionExpired reports whether a segment is copied and past local retention. rest is the size of all later
// segments. Unless the topic is compacted, a local limit that equals the log's own is ignored, since raising the log
// start drops the segment then.
func localRetentionExpired(t *tick.Target, seg redisstream.Segment, rest int64) bool {
	c := t.Config

	// Verified means that a copy round has read the commit back from the store, and compared it with this log.
	if !c.RemoteStorage || !t.Verified || seg.Last >= t.Status.TieredEnd {
		return false
	}

	// As in Kafka, a segment leaves by size only if the later ones still reach the limit.
	ms, bytes := c.LocalRetentionMs, c.LocalRetentionBytes
	old := ms >= 0 && t.Status.Now > seg.LastMs+uint64(ms)
	oversize := bytes >= 0 && rest >= bytes
	if c.Compact { // the log's own limits may not apply, and a new leader's append times may be ahead of the clock
		return ms == 0 || old || oversize
	}
	if old && ms != c.RetentionMs {
		return true
	}
	return oversize && bytes != c.RetentionBytes
}

// trimDue returns the segment whose oldest entries lie below the log start and must be trimmed: the open segment (-1),
// or a huge sealed segment in which at least segment.bytes can be freed. With retention.bytes, any part of a huge
// segment is due, because that limit must not delete by an estimate of what is left.
func trimDue(t *tick.Target, z *size) (number int64, due bool) {
	status := &t.Status
	for _, seg := range status.Segments {
		if seg.Last < status.LogStart {
			continue
		}
		bytes := z.sealed[seg.Number]
		worthwhile := bytes-t.BytesInLog(seg, bytes) >= segmentBytes(t)
		needsSize := t.Config.RetentionBytes >= 0 && seg.Base < status.LogStart
		return seg.Number, isHuge(t, bytes) && (worthwhile || needsSize)
	}
	return -1, status.Length > 0 && int64(status.First.Seq) < status.LogStart
}
