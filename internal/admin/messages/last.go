package messages

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Last is the result of FindLast.
type Last struct {
	Starts map[int32]int64 // by partition, the offset from which the last records follow
	Gaps   bool            // an offset without a record was found; valid after an error, too
}

// lastSearch is the state of FindLast in one partition.
type lastSearch struct {
	logStart, start int64
	missing         int64 // records still to find below start; negative if too many follow it
	window          int64 // offsets that the last round read
}

// FindLast finds where the last n records of each partition start. It reads them, because transaction markers, aborted
// records and compacted offsets do not count. Of q it uses the topic, the partitions and the isolation level.
func FindLast(ctx context.Context, client *kgo.Client, q Query, n int64) (last Last, err error) {
	r := newReader(client, Query{Topic: q.Topic, Partitions: q.Partitions, Uncommitted: q.Uncommitted,
		From: BeforeEnd(0)})
	searches := map[int32]*lastSearch{}
	err = r.retry(ctx, func(ctx context.Context) error {
		if err := r.seek(ctx); err != nil {
			return err
		}
		return r.listOffsets(ctx, kafkaadmin.EarliestTimestamp, func(c *cursor, logStart int64) {
			s := &lastSearch{logStart: logStart, start: c.next, missing: n}
			if n >= s.start-logStart {
				s.start, s.missing = logStart, 0
			}
			searches[c.partition] = s
		})
	})
	// Each round reads the offsets before those of the last one. Windows double, so that a long gap takes few rounds.
	for err == nil {
		for p, s := range searches {
			end := s.start
			if s.missing > 0 {
				s.window = min(max(s.missing, 2*s.window), s.start-s.logStart)
				s.start -= s.window
			}
			r.cursors[p].next, r.cursors[p].end = s.start, end
		}
		if !r.needsFetch() {
			break
		}
		previous := map[int32]int64{}
		err = r.run(ctx, func(record *kgo.Record) error {
			offset, seen := previous[record.Partition]
			if seen && record.Offset != offset+1 {
				last.Gaps = true
			}
			previous[record.Partition] = record.Offset
			if s := searches[record.Partition]; s != nil {
				s.missing--
			}
			return nil
		})
		for _, s := range searches {
			if err == nil && s.missing > 0 {
				last.Gaps = true
			}
		}
	}
	if err == nil {
		err = r.skipSurplus(ctx, searches)
	}
	last.Starts = map[int32]int64{}
	for p, s := range searches {
		last.Starts[p] = s.start
	}
	return last, err
}

// skipSurplus moves each start past the records that its last window had too many.
func (r *reader) skipSurplus(ctx context.Context, searches map[int32]*lastSearch) error {
	for p, s := range searches {
		if s.missing < 0 {
			r.cursors[p].next, r.cursors[p].end = s.start, s.start+s.window
		}
	}
	return r.run(ctx, func(record *kgo.Record) error {
		if s := searches[record.Partition]; s != nil && s.missing < 0 {
			s.start = record.Offset + 1
			s.missing++
		}
		return nil
	})
}
