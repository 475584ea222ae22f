package api

import (
	"context"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Logs gives access to the partitions' logs. All methods are safe for concurrent use and return the error kinds of
// package partition.
type Logs interface {
	// Append queues one validated batch and takes ownership of its bytes and of opt.Buffer. Batches of one partition
	// are appended in call order. done is called exactly once, when the batch is acknowledged as opt requires, is
	// rejected or times out. It may be called before Append returns, and must not block.
	Append(p partition.Ref, b *batch.Batch, opt partition.AppendOptions, done func(partition.Appended, error))
	// Skip moves a mirror's log end without records, in call order with Append. It fails unless the log ends at from.
	Skip(p partition.Ref, from, to int64, opt partition.AppendOptions, done func(partition.Appended, error))
	// ReadPinned returns whole record batches below the high watermark, which the caller must release. It does not wait
	// for new ones.
	ReadPinned(ctx context.Context, p partition.Ref, req partition.ReadRequest) (partition.PinnedResult, error)
	// Read is like ReadPinned, but appends a copy of the batches to dst.
	Read(ctx context.Context, p partition.Ref, req partition.ReadRequest, dst []byte) (partition.ReadResult, error)
	// InMemory reports whether a Read at offset would probably not wait for storage. It never waits itself.
	InMemory(p partition.Ref, offset int64) bool
	// Watch calls wake once: when the high watermark passes offset, the partition is deleted or its leader epoch
	// changes. The call may be spurious, and may happen before Watch returns. cancel is idempotent.
	Watch(p partition.Ref, offset int64, wake func()) (cancel func())
	// Bounds returns the log's start and end offsets.
	Bounds(ctx context.Context, p partition.Ref) (partition.Bounds, error)
	// OffsetForTime finds the first record, in offset order, whose timestamp is at or after ms.
	OffsetForTime(ctx context.Context, p partition.Ref, ms int64) (partition.TimeOffset, error)
	// MaxTimestamp finds the first record with the largest timestamp.
	MaxTimestamp(ctx context.Context, p partition.Ref) (partition.TimeOffset, error)
	// EndOfEpoch returns the largest epoch not above the given one, or -1 if unknown, and its end offset (KIP-320).
	EndOfEpoch(ctx context.Context, p partition.Ref, epoch int32) (leaderEpoch int32, endOffset int64, err error)
	// DeleteBefore raises the log start to offset (-1: the high watermark) and returns the new one.
	DeleteBefore(ctx context.Context, p partition.Ref, offset int64) (logStart int64, err error)
	// Size returns the bytes that the partition uses in Redis.
	Size(ctx context.Context, p partition.Ref) (int64, error)
	// Producers lists the state of the partition's idempotent producers, ordered by id.
	Producers(ctx context.Context, p partition.Ref) ([]partition.ProducerState, error)
}
