package copying

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/offsetset"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// This file decides which offsets to copy. It makes no requests to Redis or the object store.

// copyPlan is the part of a partition to copy: the records of consecutive sealed segments, from an offset on.
type copyPlan struct {
	from     int64
	segments []redisstream.Segment
	spill    *spill        // resolves references; may be nil
	lost     offsetset.Set // references that a repair has given up
}

// end returns the offset after the last one to copy.
func (p *copyPlan) end() int64 { return p.segments[len(p.segments)-1].Last + 1 }

// span returns the planned offsets of a partition.
func (p *copyPlan) span(t *tick.Target) stored.Range {
	return stored.Range{Keys: t.Keys, Status: &t.Status, From: p.from, End: p.end()}
}

// memory estimates the bytes that the copy needs: buffers for reading and encoding, and as much of one row group and
// of the upload's parts as the segments can fill.
func (p *copyPlan) memory(rowGroupBytes int64, layout record.Layout) int64 {
	const buffers, uploadParts = 8 << 20, 16 << 20
	most := rowGroupBytes + uploadParts
	var data, records int64
	for _, seg := range p.segments {
		if seg.Bytes < 0 { // unknown
			return buffers + most
		}
		data += seg.Bytes + seg.Referenced
		records += seg.Last - seg.Base + 1
	}
	if layout != record.RecordLayout { // the producer may have compressed its batches
		const ratio = 4
		data *= ratio
	}
	return buffers + min(2*data, most) + datafile.LargeRowMemory(data, records)
}

// uncopied returns the sealed segments that hold records at or above both the log start and the table's end.
func uncopied(t *tick.Target, end int64) []redisstream.Segment {
	return t.Status.SegmentsFrom(max(end, t.Status.LogStart))
}

// planCopy selects the segments to copy of a partition whose table ends at end: the oldest ones, as far as
// remote.copy.lag.ms or remote.copy.lag.bytes allows. openBytes is the open segment's size in Redis. No setting delays
// segments with references, because they keep the L0 objects of all topics from being collected.
func planCopy(t *tick.Target, end, openBytes int64) (p copyPlan, due bool) {
	p.from = max(end, t.Status.LogStart)
	list := uncopied(t, end)

	// behind is the size of all records that are newer than the segment under consideration.
	behind := openBytes
	for _, seg := range list {
		behind += max(0, seg.Bytes)
	}

	// The table's progress is one offset for each partition, so no segment can be left out. The plan ends at the first
	// one that must wait, and a segment with references takes all earlier ones with it.
	forced := len(tick.ThroughReferences(list))
	for i, seg := range list {
		behind -= max(0, seg.Bytes)
		lagPassed := oldEnough(t, seg) || farEnough(t, behind)
		allowed := lagPassed && !t.Config.RemoteCopyDisable
		if i >= forced && !allowed {
			break
		}
		p.segments = append(p.segments, seg)
	}
	return p, len(p.segments) > 0
}

// oldEnough reports whether remote.copy.lag.ms has passed since a segment's last append. A lag of 0 skips the
// comparison, because a new leader's append times can be ahead of Redis's clock by up to one lease.
func oldEnough(t *tick.Target, seg redisstream.Segment) bool {
	lag := t.Config.RemoteCopyLagMs
	if lag == 0 {
		return true
	}
	return lag > 0 && t.Status.Now >= seg.LastMs+uint64(lag)
}

// farEnough reports whether remote.copy.lag.bytes allows copying a segment that is followed by behind bytes.
func farEnough(t *tick.Target, behind int64) bool {
	lag := t.Config.RemoteCopyLagBytes
	return lag >= 0 && behind >= lag
}

// usesLagBytes reports whether remote.copy.lag.bytes affects which segments are copied.
func usesLagBytes(t *tick.Target) bool {
	return t.Config.RemoteCopyLagMs != 0 && t.Config.RemoteCopyLagBytes > 0
}
