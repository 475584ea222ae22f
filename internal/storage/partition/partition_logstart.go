package partition

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// The storage worker, possibly in another process, raises the log start and compacts without the leader's knowledge. A
// consumer that is behind finds out within a second. One at the end of the log is not affected, so its reads refresh
// rarely.
const (
	// startRefreshAge is the age of the log start at which a read refreshes it in the background.
	startRefreshAge = time.Second
	// startMaxAge is the age at which reads wait for the refresh.
	startMaxAge = 2 * startRefreshAge
	// tailRefreshPace is the mean interval between the refreshes that tailing consumers cause on one broker.
	tailRefreshPace = 250 * time.Millisecond
	// placementSettleTime is how long brokers may disagree on placement after one has joined, left or been cut off.
	placementSettleTime = 5 * time.Second
)

// tailRefreshPolicy paces the refreshes of partitions that are read only at their end. These matter because they reveal
// a fence by another broker, which can happen only while placement changes. It is safe for concurrent use.
type tailRefreshPolicy struct {
	partitions atomic.Int64 // open on this broker
	changed    atomic.Int64 // when placement last changed
}

// due reports whether a partition that was last refreshed at the given time needs a refresh now.
func (t *tailRefreshPolicy) due(last, now time.Duration) bool {
	return now-last >= time.Duration(t.partitions.Load())*tailRefreshPace || t.unsettled(last, now)
}

// unsettled reports whether placement has changed or settled since a refresh.
func (t *tailRefreshPolicy) unsettled(last, now time.Duration) bool {
	changed := time.Duration(t.changed.Load())
	settled := changed + placementSettleTime
	changedSinceLast := last < changed
	settledSinceLast := last < settled && settled <= now
	return changed > 0 && (changedSinceLast || settledSinceLast)
}

// startRefresh lets concurrent reads share one refresh of the log start. It is guarded by Partition.mu.
type startRefresh struct {
	at         time.Duration
	background bool          // a refresh that nobody waits for is in flight
	done       chan struct{} // closed when the refresh that reads wait for ends; nil if there is none

	end   int64 // the high watermark when a read last reached it
	endAt time.Duration
}

// tailing reports whether the record at offset was appended within startMaxAge, so that the known log start is good
// enough for it.
func (r *startRefresh) tailing(now time.Duration, offset int64) bool {
	return offset >= r.end && now-r.endAt < startMaxAge
}

// invalidate makes the next read wait for a refresh.
func (r *startRefresh) invalidate(now time.Duration) {
	r.at, r.endAt = now-startMaxAge, now-startMaxAge
}

// join reports whether the caller must start a refresh, and returns the channel that reads wait on, if they have to.
func (r *startRefresh) join(now time.Duration, tailing bool) (start bool, done chan struct{}) {
	switch age := now - r.at; {
	case age < startRefreshAge, r.background && (age < startMaxAge || tailing):
		return false, nil
	case age < startMaxAge || tailing:
		r.background = true
		return true, nil
	case r.done != nil:
		return false, r.done
	}
	r.done = make(chan struct{})
	return true, r.done
}

// refreshForRead implements logSource.
func (p *Partition) refreshForRead(ctx context.Context, offset int64, s *snapshot) {
	now := p.env.now()
	p.mu.Lock()
	s.updateBoundaries(&p.log) // the latest refresh may have ended after the snapshot was taken
	if offset == s.high {
		p.refresh.end, p.refresh.endAt = offset, now
	}
	tailing := p.refresh.tailing(now, offset)
	if tailing && !p.env.tailRefresh.due(p.refresh.at, now) {
		p.mu.Unlock()
		return
	}
	start, done := p.refresh.join(now, tailing && p.leader.term.conn.Alive())
	conn, token := p.leader.term.conn, p.leader.term.token
	p.mu.Unlock()
	switch {
	case start && done == nil:
		redisstream.ReadBoundaries(conn, p.keys, p.topicID, func(stored redisstream.Boundaries, err error) {
			var fx effects
			p.mu.Lock()
			p.refresh.background = false
			if err == nil && p.leader.term.token == token && p.log.known {
				p.refresh.at = p.env.now()
				// Appends use this connection too, so exactly those before the request have been committed.
				p.applyBoundaries(stored, token, appendedRange{p.cache.appended, p.cache.appended}, &fx)
			}
			p.mu.Unlock()
			p.run(&fx)
		})
	case start:
		shared, cancel := context.WithTimeout(context.WithoutCancel(ctx), startRefreshAge)
		defer cancel()
		p.refreshStart(shared, s)
		p.mu.Lock()
		p.refresh.done = nil
		p.mu.Unlock()
		close(done)
	case done != nil:
		select {
		case <-done:
			p.mu.Lock()
			s.updateBoundaries(&p.log)
			p.mu.Unlock()
		case <-ctx.Done():
		}
	}
}

// refreshStart reads the log start from Redis into a snapshot. If Redis does not respond, the value in memory is used.
func (p *Partition) refreshStart(ctx context.Context, s *snapshot) {
	p.mu.Lock()
	token := p.leader.term.token
	before := p.cache.appended
	p.mu.Unlock()
	stored, err := p.env.localStore.ReadBoundaries(ctx, p.keys, p.topicID)
	var fx effects
	p.mu.Lock()
	p.refresh.at = p.env.now() // also after a failure, so that not every read waits
	if err == nil && p.log.known {
		p.applyBoundaries(stored, token, appendedRange{before, p.cache.appended + p.queue.entriesSent()}, &fx)
	}
	// Update the snapshot even if a concurrent refresh has made this broker step down.
	s.updateBoundaries(&p.log)
	s.logStart = max(s.logStart, stored.LogStart)
	p.mu.Unlock()
	p.run(&fx)
}

// applyBoundaries drops the cached records and index entries that Redis no longer has. token is the term's
// token from before the request.
func (p *Partition) applyBoundaries(stored redisstream.Boundaries, token string, at appendedRange, fx *effects) {
	p.raiseStart(stored.LogStart, fx)
	p.log.firstDirty, p.log.maxClean = stored.FirstDirty, stored.MaxClean
	if stored.LocalStart > p.log.localStart() {
		fx.staleFields = append(fx.staleFields, p.times.dropBefore(stored.LocalStart)...)
	}
	p.log.setTierBounds(stored.LocalStart, stored.TieredEnd)
	p.cache.freeBelow(p.log.localStart())
	p.cache.compacted(compactionPass{stored.FirstDirty, stored.LastPassMs})
	p.cache.checkLength(stored.Open, stored.OpenEntries, at)
	if stored.Token != token && p.leader.holds(token) && p.queue.inFlight == nil {
		p.stepDown(fx) // another broker has fenced
	}
	if p.leader.holds(token) && p.leader.outdatedBy(stored.Assigned) {
		p.stepDown(fx) // the next fence begins the assigned epoch
	}
}

func (p *Partition) raiseStart(start int64, fx *effects) {
	if start > p.log.logStart {
		fx.staleFields = append(fx.staleFields, p.times.dropBefore(start)...)
		fx.staleEpochs = append(fx.staleEpochs, p.log.setStart(start)...)
	}
}

// deleteBefore raises the log start to offset, or to the high watermark for -1, and returns it.
func (p *Partition) deleteBefore(ctx context.Context, offset int64) (int64, error) {
	s, err := p.snapshot(ctx, exactStart)
	if err != nil {
		return -1, err
	}
	if offset == -1 {
		offset = s.high
	}
	if offset < 0 || offset > s.high {
		return -1, fmt.Errorf("%w: cannot delete to %d of [%d, %d]", ErrOffsetOutOfRange, offset, s.logStart, s.high)
	}
	if offset == 0 { // any other offset can remove rows from a table that outlives the log
		return s.logStart, nil
	}
	start, err := p.env.localStore.Trim(ctx, p.keys, p.topicID, offset)
	if err != nil {
		return -1, classifyError(err)
	}
	var fx effects
	p.mu.Lock()
	p.raiseStart(start, &fx)
	p.history.noteTrim(offset, s.epoch)
	p.mu.Unlock()
	p.run(&fx)
	return start, nil
}
