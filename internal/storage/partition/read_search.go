package partition

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// timeSearch finds the first record with a timestamp at or after ms. It stops at the first entry at or after offset
// end, so that the caller can consult the time index again.
type timeSearch struct {
	ms, end int64
	from    int64 // a batch may begin below this offset
	err     error
	found   TimeOffset
	ok      bool
	next    int64 // offset to continue from; 0 if there was no entry
}

func (t *timeSearch) skips(e *redisstream.Entry) bool { return e.MaxTimestamp() < t.ms }

func (t *timeSearch) take(e *redisstream.Entry) bool {
	if !t.skips(e) {
		_, t.err = e.EachRecord(t.from, func(r *record.Record) bool {
			t.found = TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp}
			t.ok = r.Timestamp >= t.ms
			return !t.ok
		})
	}
	t.next = e.FirstOffset
	return !t.ok && t.err == nil && t.next < t.end
}

// remaining is unlimited, so that a search reads pages of the largest size.
func (t *timeSearch) remaining() int { return math.MaxInt }

// maxSearch finds the first record with the largest timestamp. It stops early at a record that reaches upperBound.
type maxSearch struct {
	upperBound int64
	from       int64 // a batch may begin below this offset
	err        error
	found      TimeOffset
	ok         bool
}

func (m *maxSearch) skips(e *redisstream.Entry) bool {
	return m.ok && e.MaxTimestamp() <= m.found.Timestamp
}

func (m *maxSearch) take(e *redisstream.Entry) (more bool) {
	if m.skips(e) {
		return true
	}
	more, m.err = e.EachRecord(m.from, func(r *record.Record) bool {
		if !m.ok || r.Timestamp > m.found.Timestamp {
			m.found, m.ok = TimeOffset{Offset: r.Offset, Timestamp: r.Timestamp}, true
		}
		return m.found.Timestamp < m.upperBound
	})
	return more
}

// searchError combines the error of a scan with that of decoding a batch.
func searchError(scan, decode error) error {
	if scan == nil && decode != nil {
		return fmt.Errorf("%w: %w", ErrCorruptValue, decode)
	}
	return scan
}

func (m *maxSearch) remaining() int { return math.MaxInt }

// notFound is the result of a search without a match.
var notFound = TimeOffset{Offset: -1, Timestamp: -1, LeaderEpoch: -1}

// offsetForTime finds the first record, in offset order, whose timestamp is at or after ms. It uses the time index if
// this broker leads, and otherwise scans the log.
func (r *logReader) offsetForTime(ctx context.Context, ms int64) (TimeOffset, error) {
	s, err := r.source.snapshot(ctx, exactStart)
	if err != nil {
		return notFound, err
	}
	for from := s.logStart; from < s.high; {
		if local := min(s.localStart(), s.high); from < local {
			found, err := r.seekRemote(ctx, &s, ms, from, local)
			if err != nil || found.Offset >= 0 {
				return found, err
			}
			from = local
			continue
		}
		index := r.source.copyTimeIndex()
		first, end, ok := index.find(from, ms)
		if !ok {
			return notFound, nil
		}
		if end == 0 || end > s.high {
			end = s.high
		}
		search := timeSearch{ms: ms, from: first, end: end}
		err := r.search(ctx, s, first, s.high, refQueue{sink: &search, skip: search.skips})
		if s.followMove(err) { // the records left Redis during the search
			from = max(from, s.logStart)
			continue
		}
		if err = errors.Join(searchError(err, search.err), r.closed()); err != nil {
			return notFound, err
		}
		if search.ok {
			search.found.LeaderEpoch, _ = epochOf(s.epochs, search.found.Offset)
			return search.found, nil
		}
		if search.next < end { // that was the last entry
			break
		}
		from = search.next
	}
	return notFound, nil
}

// maxTimestamp finds the first record with the largest timestamp. The time index gives only upper bounds, since records
// may have been deleted, so intervals are read in descending order of their bound until none can beat the best record
// found.
func (r *logReader) maxTimestamp(ctx context.Context) (TimeOffset, error) {
	s, err := r.source.snapshot(ctx, exactStart)
	if err != nil || s.logStart >= s.high {
		return notFound, err
	}
	for {
		best, err := r.largest(ctx, &s)
		if s.followMove(err) { // some records left Redis during the search
			continue
		}
		if err = errors.Join(err, r.closed()); err != nil || !best.ok {
			return notFound, err
		}
		best.found.LeaderEpoch, _ = epochOf(s.epochs, best.found.Offset)
		return best.found, nil
	}
}

// largest finds the first record with the largest timestamp in both tiers.
func (r *logReader) largest(ctx context.Context, s *snapshot) (best maxSearch, err error) {
	remote := maxSearch{}
	if local := min(s.localStart(), s.high); s.logStart < local {
		remote.found, err = r.largestRemote(ctx, s, local)
		remote.ok = remote.found.Offset >= 0
		if err != nil {
			return best, err
		}
	}
	inRedis := *s
	inRedis.logStart = s.localStart()
	best, err = r.largestLocal(ctx, inRedis)
	if err == nil && remote.ok && (!best.ok || remote.found.beats(best.found)) {
		best = remote
	}
	return best, err
}

// largestLocal is like largest for a snapshot whose records are all in Redis.
func (r *logReader) largestLocal(ctx context.Context, s snapshot) (best maxSearch, err error) {
	best, from, err := r.largestCompacted(ctx, s)
	if err != nil {
		return best, err
	}
	index := r.source.copyTimeIndex()
	for _, c := range index.bounds(from) {
		if best.ok && c.maxMs < best.found.Timestamp {
			break
		}
		if best.ok && c.maxMs == best.found.Timestamp && c.first > best.found.Offset {
			continue
		}
		search := maxSearch{upperBound: c.maxMs, from: c.first}
		if c.end == 0 || c.end > s.high {
			c.end = s.high
		}
		q := refQueue{sink: &search, skip: search.skips, maxBytes: maxRefBytes}
		if err := r.search(ctx, s, c.first, c.end, q); err != nil || search.err != nil {
			return best, searchError(err, search.err)
		}
		if search.ok && (!best.ok || search.found.beats(best.found)) {
			best = search
		}
	}
	return best, nil
}

// beats reports whether t has a larger timestamp than o, or the same timestamp at a lower offset.
func (t TimeOffset) beats(o TimeOffset) bool {
	if t.Timestamp != o.Timestamp {
		return t.Timestamp > o.Timestamp
	}
	return t.Offset < o.Offset
}

// largestCompacted returns the largest timestamp that the last compaction recorded, if its record still exists, and the
// offset from which the log must still be searched.
func (r *logReader) largestCompacted(ctx context.Context, s snapshot) (best maxSearch, from int64, err error) {
	clean, kept := s.firstDirty, s.maxClean
	if !kept.Known || clean <= s.logStart {
		return best, s.logStart, nil
	}
	if kept.Offset < 0 {
		return best, clean, nil
	}
	best.upperBound, best.from = kept.Ms, kept.Offset
	if kept.Offset >= s.logStart {
		err = r.search(ctx, s, kept.Offset, kept.Offset+1, refQueue{sink: &best})
	}
	if !best.ok || best.found.Offset != kept.Offset {
		return maxSearch{}, s.logStart, err
	}
	return best, clean, err
}

// endOfEpoch implements OffsetForLeaderEpoch.
func (r *logReader) endOfEpoch(ctx context.Context, epoch int32) (int32, int64, error) {
	s, err := r.source.snapshot(ctx, anyStart)
	if err != nil {
		return -1, -1, err
	}
	e, end := endOfEpoch(s.epochs, s.epoch, epoch, s.logEnd)
	return e, end, nil
}

// size returns the partition's memory in Redis. Sealed segments count with their recorded size, so their keys are not
// touched.
func (r *logReader) size(ctx context.Context) (int64, error) {
	registry, err := r.env.localStore.ReadStatus(ctx, r.keys)
	if err != nil {
		return 0, readError(err)
	}
	var known int64
	streams := []string{r.keys.Stream}
	for _, s := range registry.Segments {
		if s.Bytes >= 0 {
			known += s.Bytes
		} else {
			streams = append(streams, r.keys.Segment(s.Number))
		}
	}
	size, err := r.env.localStore.Size(ctx, streams)
	return known + size, readErrorOrNil(err)
}

// search wraps scan for a timestamp search, which needs the batches of only some references.
func (r *logReader) search(ctx context.Context, s snapshot, offset, end int64, q refQueue) error {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(time.Duration(r.env.remoteSearch.Load()))
	}
	q.atLeastOne = true
	for more := true; more; {
		q.held, q.bytes = nil, 0
		err := r.scan(ctx, s, offset, end, &q)
		if err != nil || len(q.held) == 0 {
			return err
		}
		offset, more, err = r.resolve(ctx, s, offset, &q, deadline)
		if err != nil {
			return err
		}
	}
	return nil
}
