package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// partition is a partition on both sides. While records are copied, its plain fields belong to its lane.
type partition struct {
	topic   *topic
	index   int32
	leaders [2]int32
	epoch   int32 // the source's leader epoch. Requests carry it, so that no change of leader goes unnoticed.

	located     bool     // the offsets below are valid
	tailChecked bool     // the target's last records are still the source's
	split       bool     // the target has refused a batch as too large
	repairing   bool     // the target has refused a batch as invalid
	repairs     []string // the kinds that were reported
	skips       skips
	deletions   deletions

	sourceHigh int64 // the high watermark when the partition was located
	sent       int64 // the target's log end once the records in flight are appended
	next       int64 // the next offset to fetch
	goal       int64 // where a copy that does not follow ends, or -1
	served     int64 // when it last got records, for fairness
	comparison *comparison

	// These are read by the followers too.
	sourceStart, sourceStable atomic.Int64
	start, end                atomic.Int64 // of the target; end is -1 until it is known
	first                     atomic.Int64 // where the copy began, if that was in this run
	failure                   atomic.Pointer[failure]
}

// partitionKey identifies a partition in a response.
type partitionKey struct {
	topic string
	index int32
}

func newPartition(t *topic, index int32, skipped []Skip) *partition {
	p := &partition{topic: t, index: index, leaders: [2]int32{-1, -1}, epoch: -1, goal: -1}
	p.skips = skipsOf(skipped, t.name, index)
	p.end.Store(-1)
	return p
}

func (p *partition) setStart(offset int64)        { p.start.Store(offset) }
func (p *partition) setSourceStart(offset int64)  { p.sourceStart.Store(offset) }
func (p *partition) setSourceStable(offset int64) { p.sourceStable.Store(offset) }
func (p *partition) setSourceHigh(offset int64)   { p.sourceHigh = offset }

// behind returns the number of committed offsets that the target lacks.
func (p *partition) behind() int64 {
	return max(0, p.sourceStable.Load()-max(p.end.Load(), p.sourceStart.Load()))
}

// fetchOffset returns where the copy reads next.
func (p *partition) fetchOffset() int64 { return p.skips.after(p.next, p.sourceStable.Load()) }

// failure is why a partition must be located again.
type failure struct {
	side side
	err  error
}

// fail records a partition's first failure. It takes part in no request until settle has handled that.
func (p *partition) fail(s side, err error) { p.failure.CompareAndSwap(nil, &failure{s, err}) }

func (p *partition) failed() bool { return p.failure.Load() != nil }

func working(parts []*partition) []*partition {
	return slices.DeleteFunc(slices.Clone(parts), (*partition).failed)
}

// settle handles the partitions' failures, and reports whether there were any. It stops a topic or has the partition
// located again.
func (m *Move) settle(parts []*partition) (failed bool) {
	for _, p := range parts {
		f := p.failure.Swap(nil)
		if f == nil {
			continue
		}
		err := fmt.Errorf("partition %d at the %s: %w", p.index, f.side, f.err)
		failed = true
		p.located = false
		if f.side == source {
			p.tailChecked = false
		}
		m.refreshedAt = time.Time{}
		switch {
		case errors.Is(err, kerr.OutOfOrderSequenceNumber): // another run has appended, or the target has lost records
		case errors.Is(err, kerr.MessageTooLarge) && !p.split:
			p.split = true
		case f.side == target && isInvalid(err) && !p.repairing:
			p.repairing = true
		case errors.Is(err, kerr.MessageTooLarge):
			p.topic.broken = p.withSkipAdvice(fmt.Errorf("%w; %s", err, raiseLimit))
		case stopsTopic(err):
			p.topic.broken = p.withSkipAdvice(err)
		default:
			m.waiting = fmt.Errorf("topic %s, %w", p.topic.name, err)
		}
	}
	if failed {
		m.publish()
	}
	return failed
}

// stopsTopic reports whether a failure of a partition would recur at every retry.
func stopsTopic(err error) bool {
	return kafkaadmin.IsPermanent(err) || kafkaadmin.IsDenied(err) || errors.Is(err, kerr.InvalidRecord) ||
		errors.Is(err, kerr.InvalidTimestamp) || errors.Is(err, kerr.UnsupportedCompressionType)
}

// isInvalid reports whether a broker has refused a batch for its content.
func isInvalid(err error) bool {
	return errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp) ||
		errors.Is(err, kerr.CorruptMessage)
}

// locate finds where the partitions continue, and checks that the source still has that position.
func (m *Move) locate(ctx context.Context, parts []*partition) {
	// In this order, neither new records nor a concurrent run can make the offsets contradict each other.
	m.clusters.list(ctx, target, parts, kafkaadmin.LogStart, (*partition).setStart)
	m.clusters.list(ctx, source, parts, kafkaadmin.LogStart, (*partition).setSourceStart)
	m.clusters.list(ctx, target, parts, kafkaadmin.HighWatermark, func(p *partition, offset int64) { p.sent = offset })
	m.clusters.list(ctx, source, parts, kafkaadmin.LastStable, (*partition).setSourceStable)
	m.clusters.list(ctx, source, parts, kafkaadmin.HighWatermark, (*partition).setSourceHigh)
	var tails []*comparison
	for _, p := range working(parts) {
		if err := m.position(p); err != nil {
			p.fail(source, err)
		} else if !p.tailChecked {
			tails = append(tails, &comparison{partition: p, at: p.sent - tailOffsets, tail: true})
		}
	}
	m.clusters.compare(ctx, tails, tailBytes)
	for _, c := range tails {
		if c.wrong > 0 {
			c.fail(source, permanentf("its log was truncated: %s; %s", c.firstProblem, startAgain))
		}
	}
	for _, p := range working(parts) {
		p.located, p.tailChecked = true, true
		p.deletions.continueAt(p)
		p.end.Store(p.sent)
		if p.goal < 0 {
			p.goal = p.sourceStable.Load()
		}
	}
}

// A source that has truncated its log may have grown again since. The records at the target's last offsets show that.
const (
	tailOffsets = 16
	tailBytes   = 64 << 10
)

// position sets the offset at which a partition continues.
func (m *Move) position(p *partition) error {
	start := p.sourceStart.Load()
	p.next = max(p.sent, start)
	switch {
	case p.sent > p.sourceHigh:
		return permanentf("its log was truncated: it ends at offset %d, but %d was copied; %s", p.sourceHigh, p.sent-1,
			startAgain)
	case p.sent >= start:
	case p.sent == 0:
		p.first.Store(start)
	case strings.HasSuffix(p.topic.name, "-repartition"): // Kafka Streams deletes what it has processed
	case !m.o.SkipExpired:
		return permanentf("offsets %d to %d expired or were deleted before they were copied; pass --skip-expired to "+
			"continue without them", p.sent, start-1)
	case m.writable:
		m.notices.add(fmt.Sprint("partition ", p.index, " ", p.topic.name),
			"skipping the expired offsets %d to %d of topic %s, partition %d", p.sent, start-1, p.topic.name, p.index)
	}
	return nil
}

// checkEnds finds the partitions whose target no longer ends where this run left it. If Redis loses the end of an idle
// partition, no append would show that.
func (m *Move) checkEnds(ctx context.Context) {
	parts := slices.DeleteFunc(m.partitions(), func(p *partition) bool { return !p.located })
	m.clusters.list(ctx, target, parts, kafkaadmin.HighWatermark, func(p *partition, offset int64) {
		p.located = offset == p.sent
	})
	m.settle(parts)
}

// survey refreshes the topics and locates all their partitions.
func (m *Move) survey(ctx context.Context) error {
	for _, p := range m.partitions() {
		p.located = false
	}
	return migrate.RetryStep(ctx, func() error {
		m.waiting = nil
		if err := m.refresh(ctx); err != nil {
			return err
		}
		m.locateMissing(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if slices.ContainsFunc(m.partitions(), func(p *partition) bool { return !p.located }) {
			return fmt.Errorf("read offsets: %v", m.waiting) // not wrapped: it is retried whatever its code
		}
		return nil
	})
}

// locateMissing locates the partitions that need it.
func (m *Move) locateMissing(ctx context.Context) {
	parts := slices.DeleteFunc(m.partitions(), func(p *partition) bool { return p.located })
	m.locate(ctx, parts)
	m.settle(parts)
}
