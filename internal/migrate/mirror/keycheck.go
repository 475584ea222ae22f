package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// keyChecksAtOnce bounds the partitions whose keys are in memory.
const keyChecksAtOnce = 4

// keyCheck is the result of comparing the keys of a compacted partition.
type keyCheck struct {
	began      time.Time
	end        int64           // of the source's records that were read
	tombstones []record.Record // the source's, and those for lost keys
	lost       int             // keys that only the target has
	unplaced   int             // lost keys for which the source has no gap
	failure    *failure
}

// runKeyChecks starts the checks that are due and applies those that have ended. They run beside the copy of the other
// partitions. It reports whether any partition still waits.
func (m *Move) runKeyChecks(ctx context.Context, parts []*partition) (waiting bool) {
	running := 0
	for _, p := range parts {
		select {
		case result := <-p.deletions.results:
			m.applyKeyCheck(p, result)
		default:
		}
		if p.deletions.results != nil {
			running++
		}
	}
	for _, p := range parts {
		d := &p.deletions
		waiting = waiting || d.due
		if !d.due || d.results != nil || !p.located || p.failed() || running == keyChecksAtOnce {
			continue
		}
		running++
		m.notices.add("keys "+p.topic.name, "comparing the keys of topic %s, whose source may have removed "+
			"tombstones that were not copied", p.topic.name)
		checkCtx, cancel := context.WithCancel(ctx)
		checker := keyChecker{m.clusters, p.snapshot()}
		results := make(chan keyCheck, 1)
		d.cancel, d.results = cancel, results
		go func() { results <- checker.run(checkCtx) }()
	}
	return waiting
}

// snapshot returns a copy of a located partition for another goroutine.
func (p *partition) snapshot() *partition {
	own := &partition{
		topic: new(*p.topic), index: p.index, leaders: p.leaders, epoch: p.epoch, skips: p.skips,
		sent: p.sent, next: p.next,
	}
	own.start.Store(p.start.Load())
	own.sourceStart.Store(p.sourceStart.Load())
	own.sourceStable.Store(p.sourceStable.Load())
	return own
}

func (m *Move) applyKeyCheck(p *partition, result keyCheck) {
	d := &p.deletions
	d.stopCheck()
	if result.failure != nil {
		p.fail(result.failure.side, result.failure.err)
		return
	}
	d.due = false
	d.checkedTo, d.restored = result.end, result.tombstones
	d.safeSince.Store(result.began.UnixMilli())
	where := fmt.Sprintf("topic %s, partition %d", p.topic.name, p.index)
	if placed := result.lost - result.unplaced; placed > 0 {
		m.notices.add("tombstones "+where, "%s: deleting %s whose tombstones the source has removed", where,
			kafkaadmin.Count(placed, "key"))
	}
	if result.unplaced > 0 {
		m.notices.add("lost keys "+where, "%s keeps %s that the source has deleted, so its verification will fail: %s",
			where, kafkaadmin.Count(result.unplaced, "key"), startAgain)
	}
}

// keyChecker compares the keys of one partition. It has its own snapshot of it, so it may run beside the copy.
type keyChecker struct {
	clusters clusters
	part     *partition
}

// run finds the tombstones that the target needs. It reads the source's uncopied tombstones first: one that is
// removed before that has taken its key's values with it, which the comparison then shows.
func (k keyChecker) run(ctx context.Context) keyCheck {
	result := keyCheck{began: time.Now()}
	result.end = k.scan(ctx, func(r *record.Record) {
		if r.Key != nil && r.Value == nil {
			result.tombstones = append(result.tombstones, detached(r))
		}
	})
	lost := k.keysOnlyAtTarget(ctx)
	for _, r := range result.tombstones {
		delete(lost, string(r.Key))
	}
	if len(lost) > 0 {
		gaps := k.findGaps(ctx, lost, &deletions{restored: result.tombstones})
		result.place(lost, gaps)
	}
	result.failure = k.part.failure.Load()
	return result
}

// keysOnlyAtTarget returns, as tombstones, the keys whose newest copied value the source no longer has.
func (k keyChecker) keysOnlyAtTarget(ctx context.Context) map[string]record.Record {
	lost := map[string]record.Record{}
	observe := func(r *record.Record, onlyAtTarget bool) {
		if onlyAtTarget && r.Key != nil && r.Value != nil {
			lost[string(r.Key)] = record.Record{Offset: r.Offset, Timestamp: r.Timestamp, LogAppendTime: r.LogAppendTime}
		} else {
			delete(lost, string(r.Key))
		}
	}
	k.clusters.compare(ctx, []*comparison{{partition: k.part, observe: observe}}, minFetchBytes)
	return lost
}

// findGaps removes from lost the keys that have an uncopied record. It returns the first free offsets, one for each of
// the others. Each of their tombstones has left one.
func (k keyChecker) findGaps(ctx context.Context, lost map[string]record.Record, known *deletions) []int64 {
	var gaps []int64
	at := k.part.sent
	addBelow := func(end int64) {
		for ; at < end && len(gaps) < len(lost); at++ {
			if known.search(at) == known.search(at+1) && !k.part.skips.cover(at, at) {
				gaps = append(gaps, at)
			}
		}
		at = end + 1
	}
	end := k.scan(ctx, func(r *record.Record) {
		if r.Key != nil {
			delete(lost, string(r.Key))
		}
		addBelow(r.Offset)
	})
	addBelow(end)
	return gaps
}

// place gives the lost keys tombstones in the gaps. Each has the timestamp of the value that it deletes.
func (c *keyCheck) place(lost map[string]record.Record, gaps []int64) {
	byOffset := func(a, b string) int { return cmp.Compare(lost[a].Offset, lost[b].Offset) }
	keys := slices.SortedFunc(maps.Keys(lost), byOffset)
	c.lost = len(keys)
	c.unplaced = max(0, len(keys)-len(gaps))
	for i, key := range keys[:c.lost-c.unplaced] {
		tombstone := lost[key]
		tombstone.Offset, tombstone.Key = gaps[i], []byte(key)
		c.tombstones = append(c.tombstones, tombstone)
	}
	slices.SortFunc(c.tombstones, func(a, b record.Record) int { return cmp.Compare(a.Offset, b.Offset) })
}

// scan visits the source's uncopied records until it has reached the moving end of the log, which it returns.
func (k keyChecker) scan(ctx context.Context, visit func(*record.Record)) int64 {
	p := k.part
	at := max(p.next, p.sourceStart.Load())
	ended := false
	for progress := time.Now(); !ended && !p.failed(); {
		at = p.skips.after(at, p.sourceStable.Load())
		k.clusters.fetch(ctx, source, []*partition{p}, reading{
			FetchOptions: migrate.FetchOptions(migrate.MaxFetchBytes, fetchWait),
			offset:       func(*partition) int64 { return at },
			take: func(_ *partition, resp *kmsg.FetchResponseTopicPartition) error {
				batches, next, err := p.skips.committed(resp, at)
				if err != nil {
					return err
				}
				err = eachRecord(batches, func(r *record.Record, _ batch.Codec) {
					if r.Offset >= at {
						visit(r)
					}
				})
				if next > at {
					progress = time.Now()
				}
				at = next
				ended = next >= resp.LastStableOffset
				return err
			},
		})
		if !ended && time.Since(progress) > stallTimeout {
			p.fail(source, errors.New("its records cannot be read"))
		}
	}
	return at
}
