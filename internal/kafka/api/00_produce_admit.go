package api

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// zstdProduce and zstdFetch are the first versions in which batches may be compressed with zstd (KIP-110).
const (
	zstdProduce = 7
	zstdFetch   = 10
)

// batchChecker validates batches against the size limits and their topic's settings.
type batchChecker struct {
	topics Topics
	now    func() time.Time
	log    *slog.Logger

	limits *batchlimit.Policy
}

// admitRecords validates records against their topic's settings, and recompresses them if the topic requires a codec.
func (bc *batchChecker) admitRecords(v *topicView, raw []byte, version int16, lim batch.Limits) (*batch.Batch, error) {
	if raw == nil {
		return nil, refuse(kerr.InvalidRecord, "records are null")
	}
	if batch.IsSingle(raw) && len(raw) > int(v.MaxMessageBytes) {
		return nil, tooLarge(len(raw), v)
	}
	lim.AnyTimestamp = v.LogAppendTime
	if d := int(v.MaxDecompressedMessageBytes); d > 0 {
		lim.MaxDecompressed = min(lim.MaxDecompressed, d)
	}
	parse := batch.Parse
	if version < 3 {
		parse = batch.Convert
	}
	b, err := parse(raw, lim)
	if err != nil {
		return nil, err
	}
	if err := bc.checkBatch(v, b, version); err != nil {
		b.Release()
		return nil, err
	}
	if v.recompress && b.Codec != v.codec {
		b, err = batch.Recompress(b, v.codec, v.level)
		if err != nil {
			return nil, err
		}
	}
	if len(b.Raw) > int(v.MaxMessageBytes) {
		b.Release()
		return nil, tooLarge(len(b.Raw), v)
	}
	return b, nil
}

// maxWorkingMemory returns the memory to reserve for a batch, in addition to its request, until it is appended. That
// covers the decompressed records and, if the topic compresses values, the compressed values.
func (h *produceHandler) maxWorkingMemory(v *topicView, raw []byte, version int16, lim batch.Limits) int {
	inflated := 0
	if version < 3 || batch.IsCompressed(raw) {
		inflated = lim.MaxDecompressed
	}
	needed := inflated
	if v.values.Codec != compress.None {
		needed += cmp.Or(inflated, min(len(raw), lim.MaxDecompressed))
	}

	budget := h.maxDecompressedBytes
	if lim.MaxDecompressed > h.limits.Base.MaxDecompressed {
		// A large batch that needed the whole budget would wait for as long as any others keep arriving. With three
		// quarters, there is still only one such batch at a time.
		budget = budget / 4 * 3
	}
	return min(needed, budget)
}

// workingMemory returns how much of maxWorkingMemory a parsed batch needs. A compressed value exceeds the original by
// at most a few bytes.
func (v *topicView) workingMemory(b *batch.Batch) int {
	if v.values.Codec != compress.None && b.Codec != batch.None {
		return 2 * b.UncompressedLen
	}
	return b.UncompressedLen
}

// redisCost estimates the Redis memory that a batch will take.
func (v *topicView) redisCost(b *batch.Batch) int64 {
	if v.Layout == record.RecordLayout {
		return pressure.Cost(int(b.Count), b.UncompressedLen)
	}
	if v.Layout == record.SharedLayout {
		return pressure.Cost(1, l0ref.MaxSize)
	}
	return pressure.Cost(1, len(b.Raw))
}

func tooLarge(size int, v *topicView) error {
	return refuse(kerr.MessageTooLarge, "batch too large: batch of %d bytes, max.message.bytes is %d",
		size, v.MaxMessageBytes)
}

// checkReadable refuses a batch that could be stored but not read back. Only an operator's own limit lets it get here.
func checkReadable(b *batch.Batch) error {
	largest := len(b.Raw)
	if b.UncompressedLen > record.MaxBytes {
		var r record.Record
		for cursor := b.Cursor(); cursor.Next(&r); {
			largest = max(largest, len(r.Key)+len(r.Value)+len(r.Headers))
		}
	}

	if largest > record.MaxBytes {
		return refuse(kerr.MessageTooLarge, "a record or batch has %d bytes, and korvet stores at most %d",
			largest, record.MaxBytes)
	}
	return nil
}

// checkBatch applies the topic's rules to a well-formed batch.
func (bc *batchChecker) checkBatch(v *topicView, b *batch.Batch, version int16) error {
	if b.Codec == batch.Zstd && version < zstdProduce {
		return fmt.Errorf("%w: zstd in Produce version %d", batch.ErrUnsupportedCompression, version)
	}
	if v.Compact {
		if indexes := b.NullKeys(); len(indexes) > 0 {
			return &batch.RecordError{
				Kind: batch.ErrInvalidRecord, Indexes: indexes, Reason: "a compacted topic needs a key in every record",
			}
		}
	}
	if v.LogAppendTime {
		return nil
	}
	return checkTimestamps(v, b, bc.now().UnixMilli())
}

// checkTimestamps rejects records whose timestamps differ from now by more than message.timestamp.before.max.ms or
// message.timestamp.after.max.ms (KIP-937). Records without a timestamp (-1) always pass.
func checkTimestamps(v *topicView, b *batch.Batch, now int64) error {
	oldest, newest := int64(math.MinInt64), int64(math.MaxInt64)
	if v.TimestampBeforeMaxMs <= now {
		oldest = now - v.TimestampBeforeMaxMs
	}
	if v.TimestampAfterMaxMs <= math.MaxInt64-now {
		newest = now + v.TimestampAfterMaxMs
	}
	indexes := b.TimestampsOutside(oldest, newest)
	if len(indexes) > 0 && oldest > -1 {
		indexes = withTimestamp(b, indexes)
	}
	if len(indexes) == 0 {
		return nil
	}
	return &batch.RecordError{
		Kind: batch.ErrInvalidTimestamp, Indexes: indexes,
		Reason: fmt.Sprintf("its timestamp is not within %d ms before and %d ms after the broker's time %d",
			v.TimestampBeforeMaxMs, v.TimestampAfterMaxMs, now),
	}
}

// withTimestamp filters indexes, which must be ascending, to the records that have a timestamp.
func withTimestamp(b *batch.Batch, indexes []int32) []int32 {
	kept := indexes[:0]
	cursor := b.Cursor()
	var r record.Record
	for i, at := int32(0), 0; at < len(indexes) && cursor.Next(&r); i++ {
		if i != indexes[at] {
			continue
		}
		if r.Timestamp != -1 {
			kept = append(kept, i)
		}
		at++
	}
	return kept
}

// reportsLogStart reports whether Kafka sends the log start offset with this rejection: it does for invalid records and
// for errors of the producer state or of replication, but not for size, corruption, storage or leadership.
func reportsLogStart(err error) bool {
	switch code, _ := classify(err); code {
	case kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.OutOfOrderSequenceNumber, kerr.InvalidProducerEpoch,
		kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend:
		return true
	}
	return false
}

// logStartWait bounds how long a request waits for the log start offsets of its rejected batches.
const logStartWait = time.Second

// logStartFor returns the log start offset for a batch that was rejected before it reached the log, or -1.
func (p *produceCall) logStartFor(part *producePartition, rejection error) int64 {
	left := logStartWait - p.handler.now().Sub(p.began)
	if left <= 0 || !reportsLogStart(rejection) {
		return -1
	}
	ctx, cancel := context.WithTimeout(p.call.ctx, left)
	defer cancel()
	bounds, err := p.handler.logs.Bounds(ctx, part.view.ref(part.index))
	if err != nil {
		return -1
	}
	return bounds.LogStart
}
