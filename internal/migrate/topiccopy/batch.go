package topiccopy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record/batch"
)

// batchBuilder collects records for one batch.
type batchBuilder struct {
	records   []byte // encoded, one after the other
	count     int64
	first     int64 // timestamps, in ms
	max       int64
	oversized bool // it holds one record that exceeds the limit uncompressed
}

// add adds a record unless the batch would exceed limit bytes. An empty batch accepts any record.
func (b *batchBuilder) add(r *kgo.Record, limit int) bool {
	if b.oversized || b.count == math.MaxInt32 {
		return false
	}
	ms := r.Timestamp.UnixMilli()
	if b.count == 0 {
		b.first, b.max = ms, ms
	}
	before := len(b.records)
	b.records = appendRecord(b.records, r, int32(b.count), ms-b.first)
	if over := batch.HeaderSize+len(b.records) > limit; over && b.count > 0 {
		b.records = b.records[:before]
		return false
	} else if over {
		b.oversized = true
	}
	b.count++
	b.max = max(b.max, ms)
	return true
}

// appendRecord appends the encoded record, preserving the difference between null and empty.
func appendRecord(dst []byte, r *kgo.Record, delta int32, msDelta int64) []byte {
	one := kmsg.Record{TimestampDelta64: msDelta, OffsetDelta: delta, Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		one.Headers = append(one.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	// The record is encoded with Length 0, which takes one byte. Replace that byte with the real length.
	body := one.AppendTo(nil)
	dst = binary.AppendVarint(dst, int64(len(body)-1))
	return append(dst, body[1:]...)
}

// zstdOnly is the codec that is tried on an oversized record.
var zstdOnly = []kgo.CompressionCodec{kgo.ZstdCompression()}

// encode encodes the batch with base, the offset of its first record, as the sequence number. The broker therefore
// appends it at that offset or not at all, and only once.
func (b *batchBuilder) encode(producer int64, epoch int16, base int64) ([]byte, error) {
	encoded := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(b.count - 1), FirstTimestamp: b.first,
		MaxTimestamp: b.max, ProducerID: producer, ProducerEpoch: epoch, FirstSequence: int32(base & math.MaxInt32),
		NumRecords: int32(b.count), Records: b.records,
	}
	if b.oversized {
		c, err := kgo.DefaultCompressor(zstdOnly...)
		if err != nil {
			return nil, fmt.Errorf("make compressor: %w", err)
		}
		packed, codec := c.Compress(new(bytes.Buffer), b.records)
		encoded.Records, encoded.Attributes = packed, int16(codec)
	}
	raw := encoded.AppendTo(nil)
	batch.Seal(raw)
	return raw, nil
}
