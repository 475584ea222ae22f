package messages

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	bufferBytes    = 8 << 20 // of decoded records; one fetch may exceed it
	recordOverhead = 200     // bytes of a kgo.Record
	headerOverhead = 40      // bytes of a kgo.RecordHeader
	metadataAge    = 30 * time.Second
)

var retries = kafkaadmin.Retries{Backoff: wait.Backoff{First: 250 * time.Millisecond}, Timeout: time.Minute}

// cursor is the state of a read in one partition.
type cursor struct {
	partition int32
	next, end int64 // offsets to fetch
	records   []*kgo.Record
}

func (c *cursor) needsFetch() bool { return len(c.records) == 0 && c.next < c.end }

// reader sends its own Fetch requests. kgo's consumer does not report that it has passed offsets without records, so it
// could not stop at the end of a compacted or transactional log.
type reader struct {
	Query
	client       *kgo.Client
	decompressor kgo.Decompressor
	metadata     *kafkaadmin.Topic
	located      time.Time
	cursors      map[int32]*cursor
	ready        []*cursor // those with records, by the first record's timestamp
	buffered     int
	progress     Progress
}

func newReader(client *kgo.Client, q Query) *reader {
	return &reader{Query: q, client: client, decompressor: kgo.DefaultDecompressor(), cursors: map[int32]*cursor{}}
}

// Read calls each for the matching records until the end, a limit or an error. Partitions are merged by timestamp as
// far as 8 MiB of buffers allow. The client needs no consumer options. Retriable failures are retried for a minute. The
// Progress is valid after an error, too.
func Read(ctx context.Context, client *kgo.Client, q Query, each func(*kgo.Record) error) (Progress, error) {
	if q.From.kind == fromEnd && q.From.value > 0 {
		last, err := FindLast(ctx, client, q, q.From.value)
		if err != nil {
			return Progress{}, err
		}
		q.From = Resume(last.Starts)
	}
	r := newReader(client, q)
	if err := r.retry(ctx, r.seek); err != nil {
		return Progress{}, err
	}
	err := r.run(ctx, each)
	r.progress.AtEnd = r.atEnd()
	r.progress.Next = map[int32]int64{}
	for p, c := range r.cursors {
		r.progress.Next[p] = c.next
		if len(c.records) > 0 {
			r.progress.Next[p] = c.records[0].Offset
		}
	}
	return r.progress, err
}

func (r *reader) run(ctx context.Context, each func(*kgo.Record) error) error {
	for !r.exhausted(&r.progress) && (r.Follow || !r.atEnd()) {
		if r.OnProgress != nil {
			r.OnProgress(r.progress)
		}
		if err := r.retry(ctx, r.fetch); err != nil {
			return err
		}
		if err := r.merge(ctx, each); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) needsFetch() bool {
	for _, c := range r.cursors {
		if c.needsFetch() {
			return true
		}
	}
	return false
}

func (r *reader) atEnd() bool { return len(r.ready) == 0 && !r.needsFetch() }

// merge delivers buffered records until a partition can and must be fetched to keep the order.
func (r *reader) merge(ctx context.Context, each func(*kgo.Record) error) error {
	waiting := r.needsFetch()
	for len(r.ready) > 0 && !r.exhausted(&r.progress) && (!waiting || r.buffered >= bufferBytes/2) {
		c := r.ready[0]
		record := c.records[0]
		if matches, err := r.Filter.Matches(ctx, r.Decoder, record); err != nil {
			return err
		} else if matches {
			if err := each(record); err != nil {
				return err
			}
			r.progress.Matched++
		}
		r.progress.Scanned++
		r.progress.Bytes += int64(Size(record))
		r.buffered -= memoryOf(record)
		r.ready = slices.Delete(r.ready, 0, 1)
		r.enqueue(c, c.records[1:])
		waiting = waiting || c.needsFetch()
	}
	return nil
}

// enqueue sets the records of a cursor that is not in ready.
func (r *reader) enqueue(c *cursor, records []*kgo.Record) {
	if len(records) == 0 {
		c.records = nil // releases the response
		return
	}
	c.records = records
	i, _ := slices.BinarySearchFunc(r.ready, c, func(a, b *cursor) int {
		return cmp.Or(a.records[0].Timestamp.Compare(b.records[0].Timestamp), cmp.Compare(a.partition, b.partition))
	})
	r.ready = slices.Insert(r.ready, i, c)
}

// retry runs step with current metadata. If ctx ends between attempts, it returns the last failure, which says more.
func (r *reader) retry(ctx context.Context, step func(context.Context) error) error {
	var failure error
	err := kafkaadmin.Retry(ctx, retries, func() error {
		err := r.locate(ctx)
		if err == nil {
			err = step(ctx)
		}
		if err != nil && ctx.Err() == nil {
			failure = kafkaadmin.TopicError("read", r.Topic, err, "")
			r.located = time.Time{}
		}
		return err
	})
	if err == nil {
		return nil
	}
	return cmp.Or(failure, ctx.Err())
}
