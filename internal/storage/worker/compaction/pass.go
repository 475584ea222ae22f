package compaction

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction/rewrite"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
)

// pass is one compaction pass over a partition. It first maps the keys of the dirty part to their newest offsets. Then
// it sweeps the log up to there and removes the superseded records. The checkpoint is written only after the whole
// sweep, so the next pass completes the work of one that was interrupted.
type pass struct {
	*Compactor
	redis  rewrite.Writer
	status *redisstream.PartitionStatus
	state  state
	began  time.Time
	// identity identifies the Redis server that the pass reads from.
	identity redisio.Identity

	dirty      bool   // the pass cleans dirty records; otherwise it only removes expired tombstones
	to         int64  // the first offset that the pass does not touch
	toMs       uint64 // all records appended before this time lie below to
	newest     *offsetMap
	tombstones []redisstream.TombstoneRange  // kept tombstones; the last range is new in this pass
	sparse     map[int64]string              // by stream number: fill percentage of the streams to rewrite
	densities  map[int64]redisstream.Density // by stream number: density before this pass removed entries
	toRemove   []redisstream.ID              // entries to remove from the current stream
	scanned    int64
	kept       int64
	largest    redisstream.TimestampOffset // largest timestamp among the kept records
	removed    int64

	replaced []replacement       // batches of the current stream that are not written yet
	copy     *rewrite.StreamCopy // nil unless a batch of the current stream was replaced
	move     *rewrite.StreamMove // used instead of copy if Redis lacks the memory
	err      error               // set if an entry could not be decoded

	unstable       bool           // the pass ends at an open transaction
	awaitingMarker map[int64]bool // producers with a kept record since their last marker
	firstAbort     int64          // offset of the first abort marker that stays, or to
}

// plan decides whether a pass is due, and where it ends.
func (p *pass) plan(ctx context.Context) (due bool, err error) {
	s := &p.state
	p.sparse = map[int64]string{}
	p.densities = map[int64]redisstream.Density{}
	p.to, p.toMs = s.firstDirty, s.cleanBeforeMs
	if s.mayBeDue() {
		// Find how far a pass could go. A record of an open transaction must not supersede any, because it may yet be
		// aborted.
		to, _, err := p.firstDirtySince(ctx, s.cutoff)
		if err != nil {
			return false, err
		}
		stable, _ := p.status.LastStable()
		p.unstable = stable < to
		to = min(to, stable)

		// mayBeDue has counted all dirty records, and guessed the age of the oldest. Only those below to count, and
		// Redis is asked for the true age only if the ratio does not decide.
		p.dirty = s.dirtyEnough(to)
		if !p.dirty && to > s.firstDirty {
			_, ms, err := p.firstDirtySince(ctx, s.cleanBeforeMs)
			if err != nil {
				return false, err
			}
			p.dirty = s.overdue(ms)
		}

		if p.dirty {
			p.to = to
		}
		if p.dirty && !p.unstable { // Before an open transaction, mapKeys sets toMs to the time of the last record.
			p.toMs = s.cutoff
		}
	}
	return p.dirty || s.tombstonesDue(), nil
}

// firstDirtySince returns the offset and append time of the first dirty record that was appended at ms or later. If
// there is none, it returns the first dirty offset.
func (p *pass) firstDirtySince(ctx context.Context, ms uint64) (offset int64, at uint64, err error) {
	offset = p.state.firstDirty
	for _, stream := range p.streams() {
		if stream.lastMs < ms {
			continue
		}
		scanner := redisstream.Scanner{Next: p.state.firstDirty, End: p.state.end, PageBytes: 1 << 10}
		scanner.Take = func(e *redisstream.Entry) bool {
			offset, at = max(e.FirstOffset, p.state.firstDirty), e.ID.Ms
			return false
		}
		if err := p.scan(ctx, stream.number, redisstream.ID{Ms: ms}, &scanner); err != nil || scanner.Stopped {
			return offset, at, err
		}
	}
	return offset, at, nil
}

// run runs the pass and writes its checkpoint to the segment registry.
func (p *pass) run(ctx context.Context) error {
	if err := p.awaitReplication(ctx); err != nil {
		return err
	}
	if err := p.mapKeys(ctx); err != nil {
		return err
	}

	// A tombstone's delete.retention.ms counts from the pass that first finds it, so that a slow consumer which has read
	// an older value still sees the deletion. Each pass therefore adds one range of offsets with its own time.
	p.largest = redisstream.TimestampOffset{Known: true, Offset: -1}
	p.awaitingMarker = map[int64]bool{}
	p.firstAbort = p.to
	p.tombstones = append(slices.Clone(p.state.tombstones), redisstream.TombstoneRange{End: p.to})
	for i := range p.tombstones {
		p.tombstones[i].Count = 0
	}

	for next := p.state.start; ; {
		stream := p.streamAt(next) // by offset, since a sweep may renumber the streams
		if stream.base >= p.to {
			break
		}
		if err := p.sweep(ctx, stream); err != nil {
			return err
		}
		if stream.last >= p.to {
			break
		}
		next = stream.last + 1
	}

	now := p.state.now + uint64(max(0, p.now().Sub(p.began))/time.Millisecond)
	p.tombstones[len(p.tombstones)-1].FoundMs = now
	checkpoint := redisstream.CompactionState{
		FirstDirty: p.to, CleanBeforeMs: p.toMs, CleanRecords: p.kept, LastPassMs: now, MaxClean: p.largest,
		Tombstones: limitTombstoneRanges(p.tombstones), PendingRewrites: p.sparse,
	}
	if err := p.redis.Checkpoint(ctx, p.status, &checkpoint); err != nil {
		return err
	}
	return p.trimAborts(ctx)
}

// awaitReplication waits until the replicas have all dirty records. A record may be removed only once the record that
// supersedes it is below the high watermark.
func (p *pass) awaitReplication(ctx context.Context) error {
	if !p.dirty {
		return nil
	}
	return replicas.Wait(ctx, p.replicas, p.identity, p.state.cfg.MinInsyncReplicas)
}

// mapKeys builds the offset map of the dirty part. If the map fills up, the pass ends at that record. Superseded
// records in the current stream are removed at once, so that the sweep need not read them again.
func (p *pass) mapKeys(ctx context.Context) error {
	if !p.dirty {
		p.newest = newOffsetMap(0, 0)
		return nil
	}
	p.newest = newOffsetMap(p.to-p.state.firstDirty, p.memory-p.taken())
	var stream logStream
	scanner := redisstream.Scanner{Next: p.state.firstDirty, End: p.to}
	scanner.TrackAborts(p.localStore, p.status)
	var ms uint64
	removeNow := p.status.Layout == record.RecordLayout // otherwise a record's id may be that of a whole batch
	put := func(r *record.Record) bool {
		p.scanned++

		// A record with a key makes the previous one with that key obsolete. One without a key is obsolete itself.
		obsolete, ok := redisstream.ID{Ms: ms, Seq: uint64(r.Offset)}, true
		if r.Key != nil {
			obsolete, ok = p.newest.put(r.Key, obsolete)
		}
		if !ok {
			p.to, p.toMs = r.Offset, ms
		} else if removeNow && obsolete != (redisstream.ID{}) && int64(obsolete.Seq) >= stream.base {
			p.toRemove = append(p.toRemove, obsolete) // the sweep removes records in earlier streams
		}
		return ok
	}
	scanner.Take = func(e *redisstream.Entry) (all bool) {
		ms = e.ID.Ms
		if p.unstable {
			p.toMs = ms
		}
		if scanner.Aborted(e) {
			return true
		}
		all, p.err = e.EachRecord(scanner.Next, put)
		return all
	}
	for _, stream = range p.streams() {
		if stream.last < p.state.firstDirty || scanner.Stopped {
			continue
		}
		if err := p.scan(ctx, stream.number, redisstream.ID{Ms: p.state.cleanBeforeMs}, &scanner); err != nil {
			return err
		}
	}
	return nil
}

// checkServer refuses to remove records after a failover, since it is unknown what the new server's replicas have.
func (p *pass) checkServer() error {
	if p.replicas != nil && p.localStore.IdentityOf(p.redis.Keys.Stream) != p.identity {
		return fmt.Errorf("%w: redis restarted or failed over during the pass", redisio.ErrReplicasBehind)
	}
	return nil
}

// remove deletes the entries in toRemove from a stream.
func (p *pass) remove(ctx context.Context, number int64) error {
	if len(p.toRemove) == 0 {
		return nil
	}
	if err := p.checkServer(); err != nil {
		return err
	}
	before, known := p.densities[number]
	if !known {
		var err error
		before, err = p.redis.Measure(ctx, number)
		if err != nil {
			return err
		}
		p.densities[number] = before
	}
	for chunk := range slices.Chunk(p.toRemove, rewrite.MaxRemoved) {
		n, err := p.redis.Remove(ctx, number, before, chunk)
		if err != nil {
			return err
		}
		p.removed += n
	}
	p.toRemove = p.toRemove[:0]
	return nil
}

// sweep removes the obsolete records from one stream.
func (p *pass) sweep(ctx context.Context, stream logStream) error {
	scanner := redisstream.Scanner{Next: p.state.start, End: p.to}
	scanner.TrackAborts(p.localStore, p.status)
	scanner.Take = func(e *redisstream.Entry) bool { return p.sweepEntry(e, scanner.Aborted(e)) }
	if err := p.scan(ctx, stream.number, redisstream.ID{}, &scanner); err != nil {
		return err
	}
	if p.copy != nil || p.move != nil {
		return p.finishReplacing(ctx, stream.number)
	}
	before, thinned := p.status.Compaction.Densities[stream.number] // possibly from an interrupted pass
	if !thinned {
		before, thinned = p.densities[stream.number]
	}
	if !thinned && (scanner.Seen || stream.number == p.redis.Open) {
		return nil
	}
	return p.finishStream(ctx, stream.number, before)
}

// finishStream marks a stream for a rewrite if it has become sparse, and updates the size of a sealed one. before is
// its density before entries were removed.
func (p *pass) finishStream(ctx context.Context, number int64, before redisstream.Density) error {
	if err := p.markIfSparse(ctx, number, before); err != nil || number == p.redis.Open {
		return err
	}
	bytes, err := p.memoryUsage(ctx, number)
	if err != nil {
		return err
	}
	_, err = p.redis.UpdateSize(ctx, number, bytes)
	return err
}

// markIfSparse marks a stream for a rewrite if it has lost enough entries, compared with the density before.
func (p *pass) markIfSparse(ctx context.Context, number int64, before redisstream.Density) error {
	after, err := p.redis.Measure(ctx, number)
	if err != nil {
		return err
	}
	fill := after.Fill(before)
	worthItUnderPressure := p.state.throttled && fill < rewriteFillThrottled
	if after.Nodes >= minRewriteNodes && (fill < rewriteFill || worthItUnderPressure) {
		p.sparse[number] = fmt.Sprintf("%.0f", 100*fill)
	}
	return nil
}

// sweepRecord reports whether a record stays, and counts it if so.
func (p *pass) sweepRecord(r *record.Record) bool {
	if !p.keeps(r) {
		return false
	}
	p.kept++
	if p.largest.Offset < 0 || r.Timestamp > p.largest.Ms {
		p.largest.Ms, p.largest.Offset = r.Timestamp, r.Offset
	}
	return true
}

// keeps reports whether a record stays, and counts the tombstones that do.
func (p *pass) keeps(r *record.Record) bool {
	p.scanned++
	offset := r.Offset
	if r.Key == nil || p.newest.supersedes(r.Key, offset) {
		return false
	}
	return r.Value != nil || p.keepsTombstone(offset)
}

// keepsTombstone reports whether a tombstone or marker is still within delete.retention.ms, and counts it if so.
func (p *pass) keepsTombstone(offset int64) bool {
	i := slices.IndexFunc(p.tombstones, func(t redisstream.TombstoneRange) bool { return offset < t.End })
	if i < len(p.tombstones)-1 && p.state.expired(p.tombstones[i].FoundMs) {
		return false
	}
	p.tombstones[i].Count++
	return true
}
