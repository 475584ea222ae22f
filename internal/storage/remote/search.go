package remote

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// notFound is the result of a search without a match.
var notFound = partition.TimeOffset{Offset: -1, Timestamp: -1, LeaderEpoch: -1}

// SeekTime implements partition.Remote. It skips files and pages whose statistics rule out a match.
func (r *Reader) SeekTime(
	ctx context.Context, ref partition.Ref, ms int64, q partition.RemoteRead,
) (partition.TimeOffset, error) {
	found := notFound
	later := &filter{
		file:  func(f *manifest.File) bool { return timestampBound(f) >= ms },
		block: func(s *blockInfo) bool { return s.MostTimestamp >= ms },

		logOnly: true,
	}
	_, err := r.read(ctx, ref, q, later, func(rec *record.Record, _ int64) bool {
		if rec.Timestamp < ms {
			return true
		}
		found.Offset, found.Timestamp = rec.Offset, rec.Timestamp
		return false
	})
	return found, err
}

// MaxTimestamp implements partition.Remote. It reads files in descending order of their timestamp bound, and skips
// files that cannot beat the best record so far. The bound alone is not enough, because its record may have been
// deleted.
func (r *Reader) MaxTimestamp(
	ctx context.Context, ref partition.Ref, q partition.RemoteRead,
) (partition.TimeOffset, error) {
	if q.From >= q.End {
		return notFound, nil
	}
	x, err := r.findIndex(ctx, ref.ID)
	if err != nil {
		return notFound, r.failed(ref, err)
	}
	s, _, err := x.matchingLog(ctx, ref.Partition, &q, q.End-1, r.Stale)
	if err != nil {
		return notFound, r.failed(ref, err)
	}
	list := s.allFrom(ref.Partition, q.From)
	slices.SortStableFunc(list, func(a, b cluster) int { return cmp.Compare(b.timestampBound(), a.timestampBound()) })
	best := notFound
	above := func(ms, offset int64) bool {
		earlierTie := ms == best.Timestamp && offset < best.Offset
		return best.Offset < 0 || ms > best.Timestamp || earlierTie
	}
	more := &filter{
		file:  func(f *manifest.File) bool { return above(timestampBound(f), f.First) },
		block: func(s *blockInfo) bool { return above(s.MostTimestamp, s.Least) },

		logOnly: true,
	}
	for i := range list {
		c := &list[i]
		if c.first >= q.End || !above(c.timestampBound(), c.first) {
			continue
		}
		span := partition.RemoteRead{From: max(q.From, c.first), End: min(q.End, c.last+1), Epochs: q.Epochs}
		_, err := r.read(ctx, ref, span, more, func(rec *record.Record, _ int64) bool {
			if above(rec.Timestamp, rec.Offset) {
				best.Offset, best.Timestamp = rec.Offset, rec.Timestamp
			}
			return true
		})
		if err != nil {
			return notFound, err
		}
	}
	return best, nil
}

// timestampBound returns an upper bound of a file's timestamps.
func timestampBound(f *manifest.File) int64 {
	if !f.Timed {
		return math.MaxInt64
	}
	return f.MaxTimestamp
}

func (c *cluster) timestampBound() int64 {
	most := int64(math.MinInt64)
	for i := range c.files {
		most = max(most, timestampBound(&c.files[i]))
	}
	return most
}

// SeekAppend returns the first offset at or after from whose append time is at least ms (Unix milliseconds), or the
// table's end if there is none. Append times rise with offsets.
func (r *Reader) SeekAppend(ctx context.Context, ref partition.Ref, ms, from int64) (int64, error) {
	s, err := r.snapshotOf(ctx, ref)
	if err != nil {
		return 0, err
	}
	found := max(from, s.ends[ref.Partition])
	later := &filter{
		file:  func(f *manifest.File) bool { return f.MaxAppendMs >= ms },
		block: func(s *blockInfo) bool { return s.MostAppend >= ms },
	}
	q := partition.RemoteRead{From: from, End: found}
	_, err = r.read(ctx, ref, q, later, func(rec *record.Record, appendMs int64) bool {
		if appendMs < ms {
			return true
		}
		found = rec.Offset
		return false
	})
	return found, err
}

// snapshotOf returns a recent snapshot of a partition's table.
func (r *Reader) snapshotOf(ctx context.Context, ref partition.Ref) (*snapshot, error) {
	x, err := r.findIndex(ctx, ref.ID)
	if err != nil {
		return nil, r.failed(ref, err)
	}
	s, err := x.get(ctx, r.Stale)
	if err != nil {
		return nil, r.failed(ref, err)
	}
	return s, nil
}

// Range returns the first offset of a partition in the table, and the offset after the last one ever committed. They
// are equal if the table holds no records of the partition.
func (r *Reader) Range(ctx context.Context, ref partition.Ref) (start, end int64, err error) {
	s, err := r.snapshotOf(ctx, ref)
	if err != nil {
		return 0, 0, err
	}
	end = s.ends[ref.Partition]
	if list := s.clusters[ref.Partition]; len(list) > 0 {
		return list[0].first, end, nil
	}
	return end, end, nil
}
