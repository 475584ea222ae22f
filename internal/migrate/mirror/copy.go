package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record/rebatch"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// roundLength is how long records are copied before failures are handled and progress is reported.
	roundLength = time.Second
	// The lanes share allFetchBytes. Each holds the response that it appends, and the next.
	allFetchBytes = 32 << 20
	minFetchBytes = 1 << 20
	// fetchWait bounds a long poll, which would hold up the other lanes at the end of a round.
	fetchWait = 200 * time.Millisecond
	// A lane that has caught up pauses between its fetches, so that they carry more. The pause grows with its
	// partitions, because each costs the target an append.
	minTailPause, maxTailPause = 100 * time.Millisecond, 400 * time.Millisecond
	tailPausePerPartition      = 300 * time.Microsecond
)

// Copy creates the mirrors and copies the topics up to their current ends, with their settings and commits. With follow
// it continues until ctx ends, or until all are cut over, for which it returns migrate.ErrCutOver. It retries failures
// without limit. A stopped topic does not stop the others, and is named in the error at the end.
func (m *Move) Copy(ctx context.Context, follow bool) error {
	m.writable = true
	m.refreshedAt = time.Time{}
	for _, p := range m.partitions() {
		p.located = false
		p.goal = -1
		p.deletions.stopCheck()
	}
	stop := m.followers.start(ctx)
	err := m.copyRounds(ctx, follow)
	stop()
	if ctx.Err() != nil {
		m.waiting = nil
	}
	if len(m.sorted(CutOver)) == len(m.topics) && len(m.topics) > 0 {
		return migrate.ErrCutOver
	}
	if err == nil {
		err = errors.Join(m.stoppedError(), m.followers.runOnce(ctx))
	}
	m.reporter.Flush()
	return err
}

func (m *Move) copyRounds(ctx context.Context, follow bool) error {
	ctx, endChecks := context.WithCancel(ctx)
	defer endChecks()
	for ; ctx.Err() == nil; m.reporter.Tick() {
		m.waiting = nil
		if time.Since(m.refreshedAt) >= m.o.Refresh {
			m.waiting = m.refresh(ctx)
			if m.waiting != nil && !kafkaadmin.Retriable(m.waiting) {
				return m.waiting
			}
			m.checkEnds(ctx)
		}
		m.locateMissing(ctx)
		parts := m.partitions()
		incomplete := slices.ContainsFunc(m.sorted(), (*topic).incomplete)
		settled := !incomplete && !m.refreshedAt.IsZero()
		finished := !follow && !slices.ContainsFunc(parts, (*partition).unfinished)
		if settled && (finished || len(parts) == 0) {
			return ctx.Err()
		}
		began := time.Now()
		m.round(ctx, parts, follow)
		checking := m.runKeyChecks(ctx, parts)
		failed := m.settle(parts)
		if failed || incomplete {
			m.refreshedAt = time.Time{}
		}
		if checking || m.refreshedAt.IsZero() {
			wait.Sleep(ctx, migrate.RetryPause-time.Since(began)) // the loop checks ctx
		}
	}
	return ctx.Err()
}

func (p *partition) unfinished() bool { return !p.located || p.end.Load() < p.goal }

// round copies for roundLength, in one lane per broker of the source.
func (m *Move) round(ctx context.Context, parts []*partition, follow bool) {
	located := slices.DeleteFunc(working(parts), func(p *partition) bool { return !p.located })
	lanes := m.clusters.exchange(source).ByLeader(located)
	until := time.Now().Add(min(roundLength, m.o.Refresh))
	var all sync.WaitGroup
	for _, parts := range lanes {
		l := &lane{
			Move: m, parts: parts, follow: follow,
			budget: int32(min(max(allFetchBytes/len(lanes), minFetchBytes), migrate.MaxFetchBytes)),
		}
		all.Go(func() { l.run(ctx, until) })
	}
	all.Wait()
}

// lane copies the partitions that one broker of the source leads. It fetches while its last response is appended.
type lane struct {
	*Move
	parts  []*partition
	follow bool
	budget int32 // bytes of a response
}

// load is what one fetch has brought.
type load struct {
	parts  []*partition
	chunks map[*partition]chunk
	behind bool // the source has more
}

func (l *lane) run(ctx context.Context, until time.Time) {
	loads := make(chan load)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for next := range loads {
			l.clusters.produce(ctx, next.parts, next.chunks, l.appended)
		}
	}()
	for began := time.Now(); began.Before(until) && ctx.Err() == nil; began = time.Now() {
		l.parts = slices.DeleteFunc(l.parts, func(p *partition) bool {
			finished := !l.follow && p.sent >= p.goal
			return finished || p.failed() || p.deletions.due
		})
		if len(l.parts) == 0 {
			break
		}
		next := l.read(ctx)
		if len(next.parts) > 0 {
			loads <- next
		}
		if !next.behind && l.follow {
			pause := min(max(minTailPause, time.Duration(len(next.parts))*tailPausePerPartition), maxTailPause)
			wait.Sleep(ctx, min(pause-time.Since(began), time.Until(until))) // the loop checks ctx
		}
	}
	close(loads)
	<-done
}

func (l *lane) appended(p *partition, c chunk) {
	p.appended(c)
	l.records.Add(c.records)
	l.bytes.Add(int64(len(c.batches)))
}

// read fetches once. The partitions that have waited longest come first, because only the first is sure to get a batch.
func (l *lane) read(ctx context.Context) load {
	slices.SortStableFunc(l.parts, func(a, b *partition) int { return cmp.Compare(a.served, b.served) })
	limits := migrate.FetchOptions(max(minFetchBytes, l.budget/int32(len(l.parts))), fetchWait)
	limits.Bytes = l.budget
	got := load{chunks: map[*partition]chunk{}}
	began := time.Now()
	l.clusters.fetch(ctx, source, l.parts, reading{
		FetchOptions: limits, offset: (*partition).fetchOffset,
		take: func(p *partition, resp *kmsg.FetchResponseTopicPartition) error {
			if !p.deletions.mayPass(p.topic, lastGapEnd(resp, p.fetchOffset())) {
				p.deletions.due = true
				return nil
			}
			c, err := l.prepare(ctx, p, resp)
			if err != nil {
				return err
			}
			p.advance(&c, resp, began)
			if c.To > c.From {
				got.parts = append(got.parts, p)
				got.chunks[p] = c
				p.served = began.UnixNano()
			}
			got.behind = got.behind || p.next < p.sourceStable.Load()
			return nil
		},
	})
	return got
}

// prepare returns what the target must append for a response.
func (l *lane) prepare(ctx context.Context, p *partition, resp *kmsg.FetchResponseTopicPartition) (c chunk, _ error) {
	batches, next, err := p.skips.committed(resp, p.fetchOffset())
	if err == nil {
		batches, next, err = p.deletions.restore(batches, p.next, next)
	}
	if err == nil && p.repairing {
		batches, err = repairAll(batches, func(offset int64, change string) { l.noteRepair(p, offset, change) })
	}
	if err == nil {
		c.batches, c.records, err = rebatch.Align(batches, p.next, p.split, open)
	}
	if err == nil && l.schemas != nil {
		err = l.schemas.copyNamed(ctx, p.topic.name, c.batches)
	}
	c.Range = mirrorwire.Range{From: p.sent, To: next}
	return c, err
}

// noteRepair reports the first repair of each kind in a partition.
func (l *lane) noteRepair(p *partition, offset int64, change string) {
	if offset >= p.next && !slices.Contains(p.repairs, change) {
		p.repairs = append(p.repairs, change)
		l.notices.add("repair", "topic %s, partition %d, first at offset %d: %s", p.topic.name, p.index, offset, change)
	}
}

// advance moves a partition past the chunk of a response that was requested at some time.
func (p *partition) advance(c *chunk, resp *kmsg.FetchResponseTopicPartition, requested time.Time) {
	p.sent, p.next = c.To, c.To
	p.deletions.sentTo = max(p.deletions.sentTo, c.To)
	p.sourceStart.Store(max(resp.LogStartOffset, p.sourceStart.Load()))
	p.sourceStable.Store(max(resp.LastStableOffset, c.To))
	if c.To >= resp.LastStableOffset {
		c.completeAt = requested
	}
	if p.end.Load() == c.To { // nothing is in flight
		p.appended(*c)
	}
}

// appended records that the target has a chunk.
func (p *partition) appended(c chunk) {
	p.end.Store(c.To)
	if !c.completeAt.IsZero() {
		p.deletions.safeSince.Store(c.completeAt.UnixMilli())
	}
}
