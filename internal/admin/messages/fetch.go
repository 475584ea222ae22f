package messages

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

const (
	fetchBytes = 1 << 20
	fetchWait  = 500 * time.Millisecond
)

// locate refreshes the leaders, if they are due, and adds new partitions.
func (r *reader) locate(ctx context.Context) error {
	if time.Since(r.located) < metadataAge {
		return nil
	}
	t, err := kafkaadmin.DescribeTopic(ctx, r.client, r.Topic)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return kafkaadmin.Permanent(err)
	case err != nil:
		return err
	case len(r.cursors) > 0 && t.ID != r.metadata.ID:
		return kafkaadmin.Permanent(errors.New("it was deleted and created again"))
	}
	r.metadata = t
	for _, p := range t.Partitions() {
		selected := len(r.Partitions) == 0 || slices.Contains(r.Partitions, p)
		if selected && r.cursors[p] == nil {
			r.cursors[p] = &cursor{partition: p}
		}
	}
	for _, p := range r.Partitions {
		if r.cursors[p] == nil {
			return kafkaadmin.Permanent(fmt.Errorf("it has no partition %d", p))
		}
	}
	r.located = time.Now()
	return nil
}

func (r *reader) isolation() kafkaadmin.Isolation {
	if r.Uncommitted {
		return kafkaadmin.ReadUncommitted
	}
	return kafkaadmin.ReadCommitted
}

// listOffsets calls each with every cursor and its partition's offset for a timestamp.
func (r *reader) listOffsets(ctx context.Context, timestamp int64, each func(c *cursor, offset int64)) error {
	at := kafkaadmin.LogOffset{Timestamp: timestamp, Isolation: r.isolation()}
	offsets, err := r.metadata.ListOffsets(ctx, r.client, slices.Collect(maps.Keys(r.cursors)), at)
	for partition, offset := range offsets {
		each(r.cursors[partition], offset)
	}
	return err
}

// seek sets the range of every cursor.
func (r *reader) seek(ctx context.Context) error {
	err := r.listOffsets(ctx, kafkaadmin.LatestTimestamp, func(c *cursor, end int64) {
		c.next, c.end = end, end
		switch r.From.kind {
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
	offsets := map[int32]int64{}
	for _, c := range r.cursors {
		if poll || c.needsFetch() {
			offsets[c.partition] = c.next
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	options := kafkaadmin.FetchOptions{
		Isolation: r.isolation(), Bytes: fetchBytes, PartitionBytes: int32(max(16<<10, fetchBytes/len(r.cursors))),
		Wait: fetchWait,
	}
	var mu sync.Mutex
	err := r.metadata.Fetch(ctx, r.client, offsets, options, func(p *kmsg.FetchResponseTopicPartition) error {
		mu.Lock()
		defer mu.Unlock()
		return r.receive(p, poll)
	})
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return r.clampCursors(ctx)
	}
	return err
}

// clampCursors moves the cursors back into their logs, after retention has passed one or a log has lost its end.
func (r *reader) clampCursors(ctx context.Context) error {
	err := r.listOffsets(ctx, kafkaadmin.LatestTimestamp, func(c *cursor, end int64) {
		c.next, c.end = min(c.next, end), min(c.end, end)
	})
	if err != nil {
		return err
	}
	return r.skipDeleted(ctx)
}

func (r *reader) receive(p *kmsg.FetchResponseTopicPartition, poll bool) error {
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return err
	}
	c := r.cursors[p.Partition]
	end := p.LastStableOffset
	if r.Uncommitted {
		end = p.HighWatermark
	}
	if poll || end < c.end {
		c.end = end
	}
	if err := r.decode(c, p); err != nil {
		return kafkaadmin.Permanent(fmt.Errorf("partition %d, offset %d: %w", c.partition, c.next, err))
	}
	return nil
}

// decode buffers a partition's records. What does not fit is fetched again later.
func (r *reader) decode(c *cursor, p *kmsg.FetchResponseTopicPartition) error {
	if r.buffered >= bufferBytes {
		return nil
	}
	decompressor := &limitedDecompressor{r.decompressor, fetchBytes}
	decoded, next, err := kafkaadmin.Decode(r.Topic, p, c.next, r.isolation(), decompressor)
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	c.next = next
	if !r.Follow {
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
	out.Key = bytes.Clone(r.Key)
	out.Value = bytes.Clone(r.Value)
	out.Headers = slices.Clone(r.Headers)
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
