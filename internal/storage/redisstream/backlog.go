package redisstream

import "time"

// Backlog is the part of a partition that its table does not have yet.
type Backlog struct {
	LastReconciled int64 // the table's last offset; -1 if it has none
	Offsets        int64
	L0Bytes        int64         // of the batches that references point to
	Age            time.Duration // since the oldest record was appended
}

// Backlog measures the part of the log after tableEnd. A partly copied segment counts proportionally.
func (ps *PartitionStatus) Backlog(tableEnd int64) Backlog {
	from := max(tableEnd, ps.LogStart)
	b := Backlog{LastReconciled: tableEnd - 1, Offsets: max(0, EndOffset(ps.LastSeq)-from)}
	if b.Offsets == 0 {
		return b
	}
	oldest := ps.Now
	if ps.Length > 0 {
		oldest = min(oldest, ps.First.Ms)
	}
	if ps.Length > 0 && ps.Referenced > inlineMark {
		b.L0Bytes = ps.Referenced
	}
	for _, seg := range ps.SegmentsFrom(from) {
		done := float64(max(0, from-seg.Base)) / float64(seg.Last-seg.Base+1)
		if seg.HasReferences() {
			b.L0Bytes += seg.Referenced - int64(done*float64(seg.Referenced))
		}
		oldest = min(oldest, seg.FirstMs+uint64(done*float64(seg.LastMs-seg.FirstMs)))
	}
	b.Age = time.Duration(ps.Now-oldest) * time.Millisecond
	return b
}
