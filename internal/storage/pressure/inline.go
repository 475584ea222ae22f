package pressure

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// shareMaxAge is how long a measurement of the shared topics is used while they are far below their share. It is
// repeated from half that age.
const shareMaxAge = 10 * time.Second

// InlineShare returns the memory up to which shared topics store batches inline: the setting, but at most 40 % of
// maxmemory.
func (u Usage) InlineShare(setting int64) int64 {
	if u.Limit == 0 {
		return setting
	}
	return min(setting, u.Limit*2/5)
}

// inlineShare keeps the shared topics on one shard within their share of its memory. It measures them only while
// inline writes arrive. It is safe for concurrent use.
type inlineShare struct {
	shard   *shard
	monitor *Monitor // its readings are the shared topics' memory and their share
	wanted  chan struct{}
}

func newInlineShare(sh *shard) *inlineShare {
	s := &inlineShare{shard: sh, wanted: make(chan struct{}, 1)}
	s.monitor = NewMonitor(s, nil)
	return s
}

// Memory implements Redis.
func (s *inlineShare) Memory(ctx context.Context) (used, limit int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	used, err = s.shard.SharedBytes(ctx, s.shard.name)
	if err != nil {
		s.shard.Log.Debug("cannot measure the shared topics in Redis", "redis", s.shard.name, "error", err)
	}
	return used, s.shard.monitor.Usage().InlineShare(s.shard.InlineBytes), err
}

// run measures on request until ctx ends.
func (s *inlineShare) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wanted:
		}
		s.shard.monitor.awaitReading(ctx)
		began := time.Now()
		s.monitor.read(ctx)
		wait.Notify(s.shard.monitor.wake) // the worker acts on readings, which are rare without maxmemory
		wait.Sleep(ctx, max(measurePause, measurePauseFactor*time.Since(began)))
	}
}

// reserve counts a write as in flight if the share has room for it.
func (s *inlineShare) reserve(cost int64, brokers int) bool {
	m := s.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	age := time.Since(m.readAt)
	share := m.reading.Limit
	if age > shareMaxAge/2 || m.expectedLocked(cost, brokers) > share/4 {
		wait.Notify(s.wanted)
	}
	return age < shareMaxAge && share > 0 && m.reserveLocked(cost, share, brokers)
}

// AdmitInline reserves memory for a shared topic's batch, if the shared topics are within their share and writes are
// not throttled. It never waits, so it refuses while a first measurement is under way. Done of the ticket must be
// called when the write has ended.
func (s *Shards) AdmitInline(w Write) (t Ticket, admitted bool) {
	sh := s.holding(w.Topic, w.Partition)
	lacksDisk := s.outOfSpace() || s.admission.Disk.Space().Low()
	if sh == nil || lacksDisk || s.limiter.active() || sh.monitor.estimate().Throttled() {
		return Ticket{}, false
	}
	brokers := sh.Brokers()
	if !sh.inline.reserve(w.Cost, brokers) {
		return Ticket{}, false
	}
	if !sh.monitor.reserveUnthrottled(w.Cost, brokers) {
		sh.inline.monitor.release(w.Cost) // too high until the next measurement
		return Ticket{}, false
	}
	return Ticket{monitor: sh.monitor, share: sh.inline.monitor, cost: w.Cost}, true
}
