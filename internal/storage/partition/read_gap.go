package partition

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// Most gaps end at once, so their pages start small and then double.
	firstGapPageBytes = 1 << 10
	// maxGapBytes bounds the entries that one call of MeasureGap passes over.
	maxGapBytes = 32 << 20
)

// Gap is a run of offsets without records to consume: transaction markers, aborted records and removed records.
type Gap struct {
	End int64 // one after the last offset known to belong to it
	// RecordFollows means that there is a committed record at or after End. Otherwise the gap may continue: beyond the
	// last stable offset, or beyond what one call reads.
	RecordFollows bool
}

// MeasureGap returns the gap that begins at an offset. It works wherever the partition is placed, and neither opens it
// nor takes its lease. After an error, the gap is what was measured until then.
func (m *Manager) MeasureGap(ctx context.Context, ref Ref, from int64) (Gap, error) {
	r := &newPartition(ref, m.env).reader
	found, err := r.reload(ctx)
	if err != nil {
		return Gap{End: from}, err
	}
	s, err := r.stableSnapshot(found)
	if err != nil {
		return Gap{End: from}, err
	}

	from = max(from, s.logStart)
	if found.LargeRecordFollows(from) {
		return Gap{End: from, RecordFollows: true}, nil
	}
	localStart := min(s.localStart(), s.high)

	// Redis comes first, because any record there saves the requests to the object store.
	local, err := r.localGap(ctx, s, max(from, localStart))
	if from >= localStart {
		return local, err
	}
	if err != nil || local.RecordFollows {
		return Gap{End: from, RecordFollows: local.RecordFollows}, err
	}

	remote, err := r.remoteGap(ctx, s, from, localStart)
	if err != nil || remote.End < localStart {
		return remote, err
	}
	return local, nil
}

// stableSnapshot returns the state of the log below its last stable offset.
func (r *logReader) stableSnapshot(found *redisstream.PartitionStatus) (s snapshot, err error) {
	if found.TopicID != r.topicID {
		return s, ErrUnknownPartition
	}
	stable, known := found.LastStable()
	if !known {
		return s, fmt.Errorf("%w: the last stable offset is not known yet", ErrNotLeader)
	}

	s.restore(found, redisstream.EndOffset(found.LastSeq))
	s.high = stable
	return s, nil
}

func (r *logReader) localGap(ctx context.Context, s snapshot, from int64) (Gap, error) {
	g := gapSearch{Gap: Gap{End: from}}
	if from >= s.high {
		return g.Gap, nil
	}

	aborts, err := r.findAborts(ctx, &s, &ReadRequest{Offset: from, Committed: true})
	if err != nil {
		return g.Gap, err
	}
	g.aborts = aborts
	g.byProducer = redisstream.NewAbortSet(aborts)

	err = r.search(ctx, s, from, s.high, refQueue{sink: &g, skip: g.outsideAborts, maxBytes: maxRefBytes})
	endsEarly := err == nil && g.wantsMore() && g.End < s.high
	if endsEarly && r.deletedToEnd(ctx, s, g.End) {
		g.End = s.high
	}
	return g.Gap, err
}

// remoteGap relies on the table, which has neither markers nor aborted records.
func (r *logReader) remoteGap(ctx context.Context, s snapshot, from, end int64) (Gap, error) {
	gap := Gap{End: from}
	if r.env.remote == nil {
		return gap, noRemoteTierError(from)
	}

	q := RemoteRead{From: from, End: end, Bytes: firstGapPageBytes, Epochs: s.epochs}
	next, err := r.env.remote.Read(ctx, r.ref, q, func(*record.Record, int64) bool {
		gap.RecordFollows = true
		return false
	})
	if err == nil {
		gap.End = next
	}
	return gap, err
}

// gapSearch extends a gap until it finds a record.
type gapSearch struct {
	Gap
	aborts     []Abort
	byProducer redisstream.AbortSet
	bytes      int
}

// outsideAborts reports whether an entry is known not to be aborted, whoever produced it.
func (g *gapSearch) outsideAborts(e *redisstream.Entry) bool {
	return !slices.ContainsFunc(g.aborts, func(a Abort) bool { return a.First <= e.FirstOffset && e.FirstOffset < a.Marker })
}

func (g *gapSearch) take(e *redisstream.Entry) bool {
	if g.hasRecord(e) {
		g.RecordFollows = true
		return false
	}

	g.End = e.LastOffset + 1
	g.bytes += max(e.Size, len(e.Batch))
	return g.wantsMore()
}

// hasRecord is also true for a reference that was not resolved, and for a batch that cannot be decoded.
func (g *gapSearch) hasRecord(e *redisstream.Entry) bool {
	_, inAbort := g.byProducer.Find(e.Txn.ProducerID, e.FirstOffset)
	if e.Txn.Transactional && inAbort {
		return false
	}
	none, _ := e.EachRecord(g.End, func(*record.Record) bool { return false })
	return !none
}

func (g *gapSearch) wantsMore() bool { return !g.RecordFollows && g.bytes < maxGapBytes }

func (g *gapSearch) remaining() int { return max(g.bytes, firstGapPageBytes) }
