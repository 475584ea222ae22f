package worker

import (
	"context"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// A low-volume topic is sealed for its target lag long before a segment is full. Each segment costs Redis over 4 KiB
// and every status read a registry field, so copied segments are merged. See docs/adr/copying.md.

const (
	// smallSegment is the size up to which a segment is appended to its predecessor.
	smallSegment = 1 << 20
	// maxMerged bounds the size of a merged segment.
	maxMerged = 16 << 20
	// retentionShare: segments are dropped whole, so a merged one covers at most this part of the retention.
	retentionShare = 16
	// mergeAfter is how many segments a partition must be able to save before any are merged.
	mergeAfter = 8
	// mergeTime bounds how long a tick merges. The worker is woken again for the rest.
	mergeTime = 2 * time.Second
)

// planMerges returns the runs of copied segments to merge, each into one. It sends no commands.
func planMerges(t *tick.Target, z *size) (runs [][]redisstream.Segment) {
	c := t.Config
	copied := t.VerifiedCopies()
	if !c.RemoteStorage || len(copied) <= mergeAfter {
		return nil
	}
	maxBytes := min(maxMerged, segmentBytes(t), mergeLimit(c.LocalRetentionBytes), mergeLimit(c.RetentionBytes))
	maxMs := uint64(min(mergeLimit(c.LocalRetentionMs), mergeLimit(c.RetentionMs)))
	saved := 0
	for len(copied) > 0 {
		first, n := copied[0], 1
		for total := z.sealed[first.Number]; n < len(copied) && first.Referenced == 0; n++ {
			seg := copied[n]
			bytes := z.sealed[seg.Number]
			total += bytes
			if bytes > smallSegment || total > maxBytes || seg.LastMs-first.FirstMs > maxMs || seg.Referenced > 0 {
				break
			}
		}
		if n > 1 {
			runs = append(runs, copied[:n])
			saved += n - 1
		}
		copied = copied[n:]
	}
	if saved < mergeAfter {
		return nil
	}
	return runs
}

// mergeLimit returns the part of a retention setting that one merged segment may cover.
func mergeLimit(retention int64) int64 {
	if retention < 0 {
		return math.MaxInt64
	}
	return retention / retentionShare
}

type mergeRedis interface {
	MergeSegments(ctx context.Context, keys redisstream.Keys, c redisstream.Claim,
		run []redisstream.Segment) (rest []redisstream.Segment, err error)
}

// merger merges small copied segments.
type merger struct {
	redis    mergeRedis
	leases   *bucketLeases
	statuses *statusReader
	sizes    *sizeTracker
	failures *failureHandler
	wake     func(...partition.Ref)
	now      func() time.Time
}

// merge merges the segments of targets for at most mergeTime.
func (m *merger) merge(ctx context.Context, targets []tick.Target) error {
	deadline := m.now().Add(mergeTime)
	for i := range targets {
		t := &targets[i]
		if m.leases.moved(t) || !t.Readable() {
			continue
		}
		if runs := planMerges(t, m.sizes.of(t)); len(runs) > 0 {
			if err := m.failures.handle(t, m.mergeRuns(ctx, t, runs, deadline)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *merger) mergeRuns(ctx context.Context, t *tick.Target, runs [][]redisstream.Segment, until time.Time) error {
	var err error
	for _, run := range runs {
		for len(run) > 1 {
			if m.now().After(until) {
				m.wake(t.Ref)
				return nil
			}
			if err := m.leases.ensure(ctx); err != nil {
				return err
			}
			run, err = m.redis.MergeSegments(ctx, t.Keys, t.Claim(), run)
			if err != nil {
				return err
			}
		}
	}
	m.statuses.markChanged(t.Ref)
	return nil
}
