package messages

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

const (
	fetchBytes = 1 << 20
	fetchWait  = 500 * time.Millisecond // for all leaders together
)

// locate refreshes the leaders, if they are due, and adds new partitions.
func (r *reader) locate(ctx context.Context) error {
	if time.Since(r.located) < metadataAge {
		return nil
	}
	t, err := kafkaadmin.TopicMetadata(ctx, r.client, r.Topic)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return permanentError{err}
	case err != nil:
		return err
	case len(r.cursors) > 0 && t.TopicID != r.topicID:
		return permanentError{errors.New("it was deleted and created again")}
	}
	r.topicID = t.TopicID
	for _, p := range t.Partitions {
		if len(r.Partitions) == 0 || slices.Contains(r.Partitions, p.Partition) {
			c := cmp.Or(r.cursors[p.Partition], &cursor{partition: p.Partition})
			c.leader, r.cursors[p.Partition] = p.Leader, c
		}
	}
	for _, p := range r.Partitions {
		if r.cursors[p] == nil {
			return permanentError{fmt.Errorf("it has no partition %d", p)}
		}
	}
	r.located = time.Now()
	return nil
}

func (r *reader) fetcher() kafkaadmin.Fetcher {
	return kafkaadmin.Fetcher{Topic: r.Topic, TopicID: r.topicID, Uncommitted: r.Uncommitted}
}

// listOffsets calls each with every cursor and its partition's offset for a timestamp.
func (r *reader) listOffsets(ctx context.Context, timestamp int64, each func(c *cursor, offset int64)) error {
	offsets, err := r.fetcher().ListOffsets(ctx, r.client, slices.Collect(maps.Keys(r.cursors)), timestamp)
	for partition, offset := range offsets {
		if c := r.cursors[partition]; c != nil {
			each(c, offset)
		}
	}
	return err
}

// seek sets the range of every cursor.
func (r *reader) seek(ctx context.Context) error {
	err := r.listOffsets(ctx, kafkaadmin.LatestTimestamp, func(c *cursor, end int64) {
		switch c.next, c.end = end, end; r.From.kind {
		case byOffset:
			c.next = min(end, r.From.value)
		case fromEnd:
			c.next = end - r.From.value
		case byPartition:
			c.next = min(end, r.From.offsets[c.partition])
		}
	})
	if err == nil && r.Until != nil {
		err = r.seekUntil(ctx)
	}
	if err != nil {
		return err
	}
	if r.From.kind != byTime {
		return r.skipDeleted(ctx)
	}
	return r.listOffsets(ctx, r.From.value, func(c *cursor, offset int64) {
		if offset >= 0 {
			c.next = offset
		}
	})
}

// seekUntil lowers the end of every cursor.
func (r *reader) seekUntil(ctx context.Context) error {
	if r.Until.kind == byTime {
		return r.listOffsets(ctx, r.Until.value, func(c *cursor, offset int64) {
			if offset >= 0 {
				c.end = min(c.end, offset)
			}
		})
	}
	for _, c := range r.cursors {
		c.end = min(c.end, r.Until.value)
	}
	return nil
}

func (r *reader) skipDeleted(ctx context.Context) error {
	return r.listOffsets(ctx, kafkaadmin.EarliestTimestamp, func(c *cursor, start int64) {
		c.next = max(c.next, start)
	})
}

// fetch asks each leader once for the partitions that need records. At the end it polls all partitions for a new end.
func (r *reader) fetch(ctx context.Context) error {
	poll := r.Follow && r.atEnd()
	byLeader := map[int32]map[int32]int64{}
	for _, c := range r.cursors {
		if poll || c.needsFetch() {
			if byLeader[c.leader] == nil {
				byLeader[c.leader] = map[int32]int64{}
			}
			byLeader[c.leader][c.partition] = c.next
		}
	}
	for leader, offsets := range byLeader {
		partitions, err := r.fetcher().Fetch(ctx, r.client.Broker(int(leader)), offsets, kafkaadmin.FetchLimits{
			Bytes: fetchBytes, PartitionBytes: int32(max(16<<10, fetchBytes/len(r.cursors))),
			Wait: fetchWait / time.Duration(len(byLeader)),
		})
		if err == nil {
			err = r.receive(partitions, poll)
		}
		if errors.Is(err, kerr.OffsetOutOfRange) { // retention passed the cursor, or the log lost its end
			return cmp.Or(r.listOffsets(ctx, kafkaadmin.LatestTimestamp, func(c *cursor, end int64) {
				c.next, c.end = min(c.next, end), min(c.end, end)
			}), r.skipDeleted(ctx))
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) receive(partitions []kmsg.FetchResponseTopicPartition, poll bool) error {
	for _, p := range partitions {
		c := r.cursors[p.Partition]
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil || c == nil {
			return err
		}
		end := p.LastStableOffset
		if r.Uncommitted {
			end = p.HighWatermark
		}
		if poll || end < c.end {
			c.end = end
		}
		if err := r.decode(c, &p); err != nil {
			return permanentError{fmt.Errorf("partition %d, offset %d: %w", c.partition, c.next, err)}
		}
	}
	return nil
}

// decode buffers a partition's records. What does not fit is fetched again later.
func (r *reader) decode(c *cursor, p *kmsg.FetchResponseTopicPartition) error {
	if r.buffered >= bufferBytes {
		return nil
	}
	decoded, next, err := r.fetcher().Decode(p, c.next, &limitedDecompressor{r.decompressor, fetchBytes})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	if c.next = next; !r.Follow {
		c.next = min(next, c.end)
	}
	var records []*kgo.Record
	for _, record := range decoded {
		if record.Offset < c.next {
			records = append(records, detach(record))
			r.buffered += memoryOf(record)
		}
	}
	r.enqueue(c, records)
	return nil
}

func memoryOf(r *kgo.Record) int { return Size(r) + recordOverhead + len(r.Headers)*headerOverhead }

// detach copies a record. Otherwise one buffered record of each partition would keep a whole decompressed batch alive.
func detach(r *kgo.Record) *kgo.Record {
	out := *r
	out.Key, out.Value, out.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range out.Headers {
		out.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &out
}

var errEnough = errors.New("enough batches were decompressed")

// limitedDecompressor refuses further batches once it has returned left bytes.
type limitedDecompressor struct {
	kgo.Decompressor
	left int
}

func (d *limitedDecompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if d.left <= 0 {
		return nil, errEnough
	}
	plain, err := d.Decompressor.Decompress(src, codec)
	d.left -= len(plain)
	return plain, err
}
