package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// comparison compares a partition's records on both sides, offset by offset, up to the target's end.
type comparison struct {
	*partition
	at int64 // the offsets below were compared
	// tail counts only records that both sides have and that differ, so that it needs to know no setting.
	tail bool
	// oneSided is set if either side is compacted, which each does at its own pace. It holds the keys, hashed, whose
	// newest value so far is on one side only, and that value's offset.
	oneSided map[uint64]int64
	// observe, if set, gets each offset's record, and whether the source lacks it.
	observe func(r *record.Record, onlyAtTarget bool)
	seed    maphash.Seed
	readers [2]reader

	compared, wrong int64
	firstProblem    string
}

const (
	// comparedAtOnce bounds the partitions whose responses are in memory.
	comparedAtOnce = 32
	// stallTimeout is how long a comparison waits for a log that returns nothing below its end.
	stallTimeout = 10 * time.Second
)

// compare advances the comparisons of located partitions, with fetches of the given size per partition.
func (cs clusters) compare(ctx context.Context, all []*comparison, partitionBytes int32) {
	for _, c := range all {
		c.at = max(c.at, c.start.Load(), c.sourceStart.Load())
	}
	all = slices.DeleteFunc(slices.Clone(all), (*comparison).ended)
	for group := range slices.Chunk(all, comparedAtOnce) {
		active := slices.Clone(group)
		for progress := time.Now(); len(active) > 0; active = slices.DeleteFunc(active, (*comparison).ended) {
			if cs.compareStep(ctx, active, partitionBytes) {
				progress = time.Now()
			} else if time.Since(progress) > stallTimeout {
				active[0].stalled()
			}
		}
		for _, c := range group {
			c.readers[source].reset(nil, 0)
			c.readers[target].reset(nil, 0)
		}
	}
}

func (c *comparison) ended() bool { return c.at >= c.sent || c.failed() }

func (c *comparison) stalled() {
	s := source
	if c.readers[target].next <= c.at {
		s = target
	}
	c.fail(s, errors.New("its records cannot be read"))
}

// compareStep refills the readers that are empty, and compares what both have. It reports whether any has advanced.
func (cs clusters) compareStep(ctx context.Context, active []*comparison, partitionBytes int32) (advanced bool) {
	options := migrate.FetchOptions(partitionBytes, fetchWait)
	for _, s := range []side{source, target} {
		var parts []*partition
		empty := map[*partition]*comparison{}
		for _, c := range active {
			if c.readers[s].next <= c.at {
				parts = append(parts, c.partition)
				empty[c.partition] = c
			}
		}
		from := func(p *partition) int64 { return p.skips.after(empty[p].at, p.sent) }
		cs.fetch(ctx, s, parts, reading{
			FetchOptions: options,
			offset:       from,
			take: func(p *partition, resp *kmsg.FetchResponseTopicPartition) error {
				batches, next, err := p.skips.committed(resp, from(p))
				empty[p].readers[s].reset(bytes.Clone(batches), next) // a slow partition must not hold the response
				return err
			},
		})
	}
	for _, c := range active {
		if to := min(c.readers[source].next, c.readers[target].next, c.sent); to > c.at && !c.failed() {
			c.compareTo(to)
			advanced = true
		}
	}
	return advanced
}

// compareTo compares the records below an offset that both readers cover.
func (c *comparison) compareTo(end int64) {
	for c.at < end {
		var next [2]*record.Record
		offset := end
		for s := range c.readers {
			r, err := c.readers[s].peek(c.at)
			if err != nil {
				c.fail(side(s), fmt.Errorf("offset %d: %w", c.at, err))
				return
			}
			next[s] = r
			if r != nil {
				offset = min(offset, r.Offset)
			}
		}
		switch from, to := next[source], next[target]; {
		case offset == end:
		case to == nil || to.Offset > offset:
			c.onlyAt(source, from)
		case from == nil || from.Offset > offset:
			c.onlyAt(target, to)
		default:
			c.both(from, to)
		}
		c.at = min(offset+1, end)
	}
}

func (c *comparison) both(a, b *record.Record) {
	same := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
	if a.Timestamp != b.Timestamp || !same(a.Headers, b.Headers) {
		stored, _ := repaired(*a)
		a = &stored
	}
	if a.Timestamp != b.Timestamp || !same(a.Key, b.Key) || !same(a.Value, b.Value) || !same(a.Headers, b.Headers) {
		c.problem("the records at offset %d differ", a.Offset)
	}
	if c.observe != nil {
		c.observe(b, false)
	}
	c.compared++
	if len(c.oneSided) > 0 {
		delete(c.oneSided, maphash.Bytes(c.seed, a.Key))
	}
}

func (c *comparison) onlyAt(s side, r *record.Record) {
	switch {
	case c.observe != nil:
		c.observe(r, s == target)
	case c.tail:
	case c.oneSided == nil:
		c.problem("only the %s has a record at offset %d", s, r.Offset)
	case r.Key == nil: // compaction removes it
	case r.Value == nil: // the other side has removed the key together with this tombstone
		delete(c.oneSided, maphash.Bytes(c.seed, r.Key))
	default:
		c.oneSided[maphash.Bytes(c.seed, r.Key)] = r.Offset
	}
}

// checkKeys reports the keys whose newest value differs, as when the source removed a tombstone before it was copied.
// That shows only once the whole source has been compared.
func (c *comparison) checkKeys() {
	if c.at < c.sourceHigh {
		return
	}
	for _, offset := range c.oneSided {
		if offset >= max(c.start.Load(), c.sourceStart.Load()) {
			c.problem("only one side has the record at offset %d, which is the newest of its key", offset)
		}
	}
	clear(c.oneSided)
}

func (c *comparison) problem(format string, args ...any) {
	c.wrong++
	if c.wrong == 1 {
		c.firstProblem = fmt.Sprintf(format, args...)
	}
}

// reader iterates over the records of committed batches.
type reader struct {
	batches []byte
	next    int64 // the offset after those that it covers
	opened  *batch.Batch
	cursor  batch.Cursor
	record  record.Record
	valid   bool
}

func (r *reader) reset(batches []byte, next int64) {
	if r.opened != nil {
		r.opened.Release()
	}
	*r = reader{batches: batches, next: next}
}

// peek returns the first record at or after an offset, or nil. It is valid until the next call.
func (r *reader) peek(offset int64) (*record.Record, error) {
	for !r.valid || r.record.Offset < offset {
		r.valid = r.cursor.Next(&r.record)
		if r.valid {
			continue
		}
		h, more := batch.Peek(r.batches)
		if !more {
			return nil, nil
		}
		opened, err := open(r.batches[:h.Size])
		if err != nil {
			return nil, err
		}
		r.reset(r.batches[h.Size:], r.next)
		r.opened, r.cursor = opened, opened.Cursor()
	}
	return &r.record, nil
}
