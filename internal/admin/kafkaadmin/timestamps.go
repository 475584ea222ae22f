package kafkaadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// MaxKgoTimestamp is in the year 2262, and its negative in 1677. kgo converts milliseconds to nanoseconds when it reads
// and writes records, so timestamps beyond these overflow. Producers that send microseconds have such timestamps.
const MaxKgoTimestamp = math.MaxInt64 / 1_000_000

// overflowed reports whether kgo has decoded a wrong timestamp, which is then no whole millisecond. That holds for every
// timestamp that korvet stores, and for all but one in 15,625 of the larger ones.
func overflowed(r *kgo.Record) bool { return r.Timestamp.Nanosecond()%1e6 != 0 }

// unwrap reverses an overflow. A million is 15,625 times 64, so the product keeps the low 58 bits of the milliseconds.
func unwrap(t time.Time) time.Time {
	const inverseOf15625 = 0x10fb65668c26139 // modulo 2^58
	return time.UnixMilli(t.UnixNano() * inverseOf15625 >> 6)
}

// atOrAfter returns those of a partition's ascending records that are at or after an offset.
func atOrAfter(records []*kgo.Record, offset int64) []*kgo.Record {
	i, _ := slices.BinarySearchFunc(records, offset, func(r *kgo.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	return records[i:]
}

// markMissingTimestamp gives a message of magic 0 the timestamp -1, Kafka's value for none. kgo leaves it in the year 1.
func markMissingTimestamp(r *kgo.Record) {
	if r.Attrs.TimestampType() < 0 {
		r.Timestamp = time.UnixMilli(-1)
	}
}

// restoreTimestamps corrects the timestamps of records that kgo has decoded from batches.
func restoreTimestamps(records []*kgo.Record, batches []byte) error {
	for _, r := range records {
		markMissingTimestamp(r)
		if overflowed(r) { // this is all that messages of an old format get
			r.Timestamp = unwrap(r.Timestamp)
		}
	}
	for batch.FrameSize(batches) > 0 {
		raw := batches[:batch.FrameSize(batches)]
		batches = batches[len(raw):]
		h, whole := batch.Peek(raw)
		if !whole || batch.BeginsWithOldMessage(raw) || h.MaxTimestamp <= MaxKgoTimestamp {
			continue
		}
		records = atOrAfter(records, h.BaseOffset)
		if len(records) == 0 || records[0].Offset > h.LastOffset { // it was not decoded, and may be too large for that
			continue
		}
		if _, err := batch.Verify(raw); err != nil {
			return err
		}
		opened, err := batch.OpenForeign(raw)
		if err != nil {
			return err
		}
		for c, stored := opened.Cursor(), (record.Record{}); c.Next(&stored); {
			if len(records) > 0 && records[0].Offset == stored.Offset {
				records[0].Timestamp = time.UnixMilli(stored.Timestamp)
				records = records[1:]
			}
		}
		opened.Release()
	}
	return nil
}

// RereadTimestamps corrects the timestamps of records from kgo's consumer, which does not show their batches. It sends
// requests only if one has overflowed. A timestamp that cannot be read again becomes -1, Kafka's value for none, and
// the error says so.
func RereadTimestamps(ctx context.Context, client *kgo.Client, fetches kgo.Fetches) (err error) {
	fetches.EachRecord(markMissingTimestamp)
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if !slices.ContainsFunc(p.Records, overflowed) {
			return
		}
		cause := reread(ctx, client, p)
		for _, r := range p.Records {
			if overflowed(r) {
				r.Timestamp = time.UnixMilli(-1)
				err = fmt.Errorf("timestamps of topic %s, partition %d are shown as -1, because reading them again "+
					"failed: %w", Name(p.Topic), p.Partition, cmp.Or(cause, errRecordGone))
			}
		}
	})
	return err
}

var errRecordGone = errors.New("the record is gone")

// rereadBytes bounds the responses of reread.
const rereadBytes = 1 << 20

func reread(ctx context.Context, client *kgo.Client, p kgo.FetchTopicPartition) error {
	topic, err := DescribeTopic(ctx, client, p.Topic)
	if err != nil {
		return err
	}
	options := FetchOptions{
		Isolation: ReadUncommitted, Bytes: rereadBytes, PartitionBytes: rereadBytes, Wait: time.Second,
	}
	for records := p.Records; slices.ContainsFunc(records, overflowed); {
		offset := records[slices.IndexFunc(records, overflowed)].Offset
		var exact []*kgo.Record
		var next int64
		decode := func(resp *kmsg.FetchResponseTopicPartition) (err error) {
			if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
				return err
			}
			exact, next, err = Decode(p.Topic, resp, offset, ReadUncommitted, kgo.DefaultDecompressor())
			return err
		}
		err := topic.Fetch(ctx, client, map[int32]int64{p.Partition: offset}, options, decode)
		if err != nil || next <= offset {
			return err
		}
		for _, r := range records {
			if same := atOrAfter(exact, r.Offset); len(same) > 0 && same[0].Offset == r.Offset {
				r.Timestamp = same[0].Timestamp
			}
		}
		records = atOrAfter(records, next)
	}
	return nil
}
