package lookup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// tail indexes a partition's records that are not in its table. A copy of it is not affected by later changes.
type tail struct {
	chunks      []*chunk // in offset order
	uncommitted runs
	next        int64 // the first offset that has not been read
	lastMs      int64 // the append time of the last record below next, or 0
}

func (t *tail) indexed() bool {
	return !slices.ContainsFunc(t.chunks, func(c *chunk) bool { return c.unindexed })
}

func (t *tail) bytes() int64 {
	bytes := runBytes * int64(cap(t.uncommitted))
	for _, c := range t.chunks {
		bytes += c.bytes()
	}
	return bytes
}

// seenBelow returns the records and markers of the chunks that end at or below an offset, as they were read.
func (t *tail) seenBelow(offset int64) (seen int64) {
	for _, c := range t.chunks {
		if c.to <= offset {
			seen += c.seen
		}
	}
	return seen
}

// partitionIndex keeps a partition's tail up to date.
type partitionIndex struct {
	log   *partitionLog // as the last refresh found it, or nil
	tail  tail
	sizes redisstream.SizeCache

	shortSince time.Time // when the log was found to end below log.end
	checkedMs  uint64    // the time of the last compaction pass in Redis that the tail was compared with
}

// awaitRepair fails for a while if the log has lost records, because an older record would be taken for the latest.
func (p *partitionIndex) awaitRepair(log *partitionLog, now time.Time) error {
	if p.log == nil || log.end >= p.log.end {
		p.shortSince = time.Time{}
		return nil
	}
	if p.shortSince.IsZero() {
		p.shortSince = now
	}
	if now.Sub(p.shortSince) < repairTime {
		return fmt.Errorf("%w: Redis lost the records from offset %d on, which may yet be restored", errUnsettled, log.end)
	}
	return nil
}

// follow drops the parts of the tail that the log no longer has.
func (p *partitionIndex) follow(log *partitionLog) {
	replaced := p.log == nil || !log.continues(p.log)
	if replaced {
		p.sizes.Reset()
	}
	p.log = log

	if replaced || p.tail.next <= log.from || p.mostlyCompacted() {
		p.tail = tail{next: log.from}
		return
	}

	first := slices.IndexFunc(p.tail.chunks, func(c *chunk) bool { return c.to > log.from })
	if first > 0 {
		p.tail.chunks = slices.Clone(p.tail.chunks[first:])
	}
	p.tail.uncommitted = p.tail.uncommitted.from(log.from)
}

// mostlyCompacted reports whether a new pass of compaction in Redis has left less than half of the indexed records. Reading
// the rest again then costs less than reading the removed ones did, and keeps the index in proportion to the log.
func (p *partitionIndex) mostlyCompacted() bool {
	pass := &p.log.status.Compaction
	if pass.LastPassMs == p.checkedMs {
		return false
	}
	p.checkedMs = pass.LastPassMs
	return p.tail.seenBelow(pass.FirstDirty) > 2*pass.CleanRecords
}

func (p *partitionIndex) needsReading(a *account) bool {
	return p.tail.next < p.log.end || p.missesMarker() ||
		slices.ContainsFunc(p.tail.chunks, func(c *chunk) bool { return c.needsReading(a) })
}

// missesMarker reports whether a transaction has ended without a marker in the tail, which must be up to date. Compaction
// removes old markers, and Redis can lose some.
func (p *partitionIndex) missesMarker() bool { return p.tail.uncommitted.openBelow(p.log.stable) }

// catchUp reads the records that the tail lacks, and reports whether it has met a gap.
func (p *partitionIndex) catchUp(ctx context.Context, a *account, chunkRecords int) (sawGap bool, err error) {
	for i, c := range p.tail.chunks {
		if !c.needsReading(a) {
			continue
		}
		gap, err := p.readAgain(ctx, i, a)
		if err != nil {
			return false, err
		}
		sawGap = sawGap || gap
	}

	for p.tail.next < p.log.end {
		gap, err := p.extend(ctx, a, chunkRecords)
		if err != nil {
			return false, err
		}
		sawGap = sawGap || gap
	}

	if p.missesMarker() { // The abort index knows the outcome, and is used when the records are read again.
		p.tail = tail{next: p.log.from}
		return false, errRepeat
	}
	return sawGap, nil
}

// extend reads the next piece of the log.
func (p *partitionIndex) extend(ctx context.Context, a *account, chunkRecords int) (sawGap bool, err error) {
	t := &p.tail
	from := t.next
	s := span{from: from, to: min(p.log.end, from+chunkOffsets), afterMs: t.lastMs, maxRecords: chunkRecords}
	if from < p.log.stable {
		s.to = min(s.to, p.log.stable)
		s.findAborts = true
	}
	read, opened, err := p.readPiece(ctx, s)
	if err != nil {
		return false, err
	}

	t.uncommitted = append(t.uncommitted, opened...).ended(read.markers)
	t.next = read.to
	t.lastMs = max(t.lastMs, read.lastMs)

	chunks := slices.Clone(t.chunks)
	last := emptyChunk(from)
	if n := len(chunks); n > 0 && !chunks[n-1].sealed {
		last, chunks = chunks[n-1], chunks[:n-1]
	}
	last = last.with(read, a)
	if last.seen >= int64(chunkRecords) || last.to-last.from >= chunkOffsets {
		last = last.seal()
	}
	t.chunks = append(chunks, last)
	return read.seen < read.to-from, nil
}

// readAgain replaces one chunk with the records that its offsets have now.
func (p *partitionIndex) readAgain(ctx context.Context, i int, a *account) (sawGap bool, err error) {
	old := p.tail.chunks[i]
	fresh := emptyChunk(max(old.from, p.log.from))
	for fresh.to < old.to {
		s := span{from: fresh.to, to: old.to}
		if s.from < p.log.stable {
			s.to = min(s.to, p.log.stable)
			s.findAborts = true
		}
		read, _, err := p.readPiece(ctx, s) // The tail has the runs already.
		if err != nil {
			return false, err
		}
		fresh = fresh.with(read, a)
	}
	if old.sealed {
		fresh = fresh.seal()
	}

	p.tail.chunks = slices.Clone(p.tail.chunks)
	p.tail.chunks[i] = fresh
	return fresh.seen < fresh.to-fresh.from, nil
}

// readPiece also returns the transactions' records among those that are above the last stable offset.
func (p *partitionIndex) readPiece(ctx context.Context, s span) (read *piece, opened runs, err error) {
	read = &piece{}
	read.reading, err = p.log.read(ctx, s, func(r *stored.Record) {
		read.lastMs = r.AppendMs
		if r.Key == nil || r.Aborted {
			return
		}
		read.entries = append(read.entries, entry{r.Offset, keyindex.FingerprintOf(r.Key)})
		if r.Txn.Transactional && r.Offset >= p.log.stable {
			opened = opened.with(r.Offset, r.Txn.ProducerID)
		}
	})
	return read, opened, err
}
