package messages

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// A backward read takes a window of offsets from each partition in each round.
const (
	firstWindow  = 2 // a record and a transaction marker
	windowGrowth = 8
)

// Newest is the result of ReadNewest. Its Next is where the read began, and AtEnd means that no older records remain.
type Newest[T any] struct {
	Progress
	Items []T             // oldest first
	Older map[int32]int64 // continues the read, with Resume
}

// ReadNewest reads backwards from q.From and returns the last q.Limit matches, or as many as fit into 8 MiB. q.Limit
// must be positive and q.Follow false. convert returns a copy of a record and its size. The result is valid after an
// error, too.
func ReadNewest[T any](
	ctx context.Context, client *kgo.Client, q Query, convert func(*kgo.Record) (T, int, error),
) (n Newest[T], err error) {
	b := backward[T]{filter: q.Filter, limit: int(q.Limit), convert: convert, spans: map[int32]*span{}}
	b.reader = newReader(client, q)
	b.Filter, b.Limit = Filter{}, 0 // add applies them
	if q.OnProgress != nil {
		b.OnProgress = func(p Progress) {
			p.Matched = int64(len(b.kept))
			q.OnProgress(p)
		}
	}
	if err := b.retry(ctx, b.seekSpans); err != nil {
		return n, err
	}
	for window := int64(firstWindow); err == nil && !b.exhausted(&b.progress) && b.startRound(window); {
		before := b.progress
		err = b.run(ctx, func(r *kgo.Record) error { return b.add(ctx, r) })
		b.finishRound()
		window = b.nextWindow(window, before)
	}
	n = Newest[T]{Progress: b.progress, Older: map[int32]int64{}}
	n.Matched = int64(len(b.kept))
	n.AtEnd = true
	n.Next = map[int32]int64{}
	for p, s := range b.spans {
		n.Next[p] = s.end
		n.Older[p] = max(s.start, s.evicted)
		n.AtEnd = n.AtEnd && n.Older[p] <= s.logStart
	}
	for _, m := range b.kept {
		n.Items = append(n.Items, m.item)
	}
	return n, err
}

// span is the state of a backward read in one partition.
type span struct {
	logStart   int64
	start, end int64 // the offsets that finished rounds have examined
	roundStart int64
	evicted    int64 // matches below this offset are left to the next read
	outdated   bool  // it has reached records that are too old for the result
}

type match[T any] struct {
	item       T
	partition  int32
	offset, ms int64
	size       int
}

type backward[T any] struct {
	*reader
	filter    Filter
	limit     int
	convert   func(*kgo.Record) (T, int, error)
	spans     map[int32]*span
	kept      []match[T] // by timestamp
	keptBytes int
}

func (b *backward[T]) seekSpans(ctx context.Context) error {
	if err := b.seek(ctx); err != nil {
		return err
	}
	return b.listOffsets(ctx, kafkaadmin.EarliestTimestamp, func(c *cursor, logStart int64) {
		b.spans[c.partition] = &span{logStart: logStart, start: c.next, end: c.next}
	})
}

// startRound reports whether any partition can still add to the result.
func (b *backward[T]) startRound(window int64) bool {
	for p, s := range b.spans {
		s.roundStart = s.start
		if s.evicted == 0 && !s.outdated {
			s.roundStart = max(s.logStart, s.start-window)
		}
		b.cursors[p].next, b.cursors[p].end = s.roundStart, s.start
	}
	return b.needsFetch()
}

// finishRound discards the windows that a limit or an error cut short, since their newest records are missing.
func (b *backward[T]) finishRound() {
	for p, s := range b.spans {
		if c := b.cursors[p]; len(c.records) == 0 && !c.needsFetch() {
			s.start = s.roundStart
		}
	}
	b.kept = slices.DeleteFunc(b.kept, func(m match[T]) bool { return m.offset < b.spans[m.partition].start })
}

// nextWindow grows the window as far as the limits allow if the next records are like those of the last round.
func (b *backward[T]) nextWindow(window int64, before Progress) int64 {
	growth := func(limit, used, before int64) float64 {
		if limit == 0 || used == before {
			return windowGrowth
		}
		return float64(limit-used) / float64(used-before)
	}
	factor := min(windowGrowth, growth(b.MaxScanned, b.progress.Scanned, before.Scanned),
		growth(b.MaxBytes, b.progress.Bytes, before.Bytes))
	return int64(min(max(1, factor*float64(window)), 1<<62))
}

func (b *backward[T]) add(ctx context.Context, r *kgo.Record) (err error) {
	s := b.spans[r.Partition]
	m := match[T]{partition: r.Partition, offset: r.Offset, ms: r.Timestamp.UnixMilli()}
	if len(b.kept) == b.limit && m.ms < b.kept[0].ms {
		s.outdated = true
	}
	if m.offset < s.evicted {
		return nil
	}
	if matches, err := b.filter.Matches(ctx, b.Decoder, r); !matches {
		return err
	}
	m.item, m.size, err = b.convert(r)
	if err != nil {
		return err
	}
	i, _ := slices.BinarySearchFunc(b.kept, m, func(x, y match[T]) int {
		return cmp.Or(cmp.Compare(x.ms, y.ms), cmp.Compare(x.offset, y.offset), cmp.Compare(x.partition, y.partition))
	})
	b.kept = slices.Insert(b.kept, i, m)
	b.keptBytes += m.size
	for b.keepsTooMuch() {
		b.evict()
	}
	return nil
}

// keepsTooMuch allows one match of any size.
func (b *backward[T]) keepsTooMuch() bool {
	tooLarge := len(b.kept) > 1 && b.keptBytes > bufferBytes
	return tooLarge || len(b.kept) > b.limit
}

// evict removes the lowest offset of the partition with the oldest match. Each partition's matches thus have no gap,
// even if its timestamps are out of order.
func (b *backward[T]) evict() {
	lowest := 0
	for i, m := range b.kept {
		if m.partition == b.kept[0].partition && m.offset < b.kept[lowest].offset {
			lowest = i
		}
	}
	m := b.kept[lowest]
	b.spans[m.partition].evicted = m.offset + 1
	b.kept = slices.Delete(b.kept, lowest, lowest+1)
	b.keptBytes -= m.size
}
