package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Reasons why Redis refuses writes. All wrap ErrStorage.
var (
	ErrFull     = fmt.Errorf("%w: it is full (maxmemory)", ErrStorage)
	ErrNotSaved = fmt.Errorf("%w: it cannot save its data to disk (MISCONF), its log says why", ErrStorage)
	ErrDiskFull = fmt.Errorf("%w: the disk of its data directory is almost full", ErrStorage)
)

// The errors that callers act on. kafka/api maps them to Kafka error codes.
var (
	// ErrNotLeader means that the client should retry later or elsewhere. This broker was fenced, another holds the
	// lease, or Redis is unreachable, read-only or loading.
	ErrNotLeader = errors.New("not the leader of this partition")

	ErrTimeout                = errors.New("timed out")                        // the outcome is unknown
	ErrStorage                = errors.New("redis refuses writes")             // see ErrFull and ErrNotSaved
	ErrNotEnoughReplicas      = errors.New("not enough replicas")              // nothing was appended
	ErrNotEnoughReplicasAfter = errors.New("not enough replicas after append") // appended, but not replicated in time

	ErrOutOfOrderSequence   = errors.New("out of order sequence number")
	ErrInvalidProducerEpoch = errors.New("invalid producer epoch")
	ErrInvalidTxnState      = errors.New("invalid transaction state")      // the batch does not fit the transaction
	ErrCoordinatorFenced    = errors.New("transaction coordinator fenced") // a newer coordinator has written a marker
	ErrInvalidRecord        = errors.New("invalid record")                 // storage cannot hold the record
	ErrTooLarge             = errors.New("batch too large")

	ErrOffsetOutOfRange   = errors.New("offset out of range")
	ErrCorruptValue       = errors.New("corrupt value")              // a stored value or entry cannot be decoded
	ErrUnknownPartition   = errors.New("unknown topic or partition") // the topic with this id was deleted
	ErrFencedLeaderEpoch  = errors.New("fenced leader epoch")
	ErrUnknownLeaderEpoch = errors.New("unknown leader epoch")

	ErrRemote            = errors.New("remote storage failed")         // a table or data file is missing or damaged
	ErrRemoteUnavailable = errors.New("remote storage is unavailable") // it does not respond in time
	ErrClosed            = errors.New("broker is shutting down")       // retry on another broker
)

// ErrTxnInterrupted means that Redis has lost earlier writes of a transactional producer, which must abort and continue
// in a new epoch.
var ErrTxnInterrupted = fmt.Errorf("%w: redis has lost earlier writes of the producer, so the transaction must abort",
	ErrOutOfOrderSequence)

// errHeld is the refusal of a partition for which Topics.Held is true.
var errHeld = fmt.Errorf("%w: redis has not been compared with the object store yet", ErrNotLeader)

// classifyError wraps an error of the local tier in one of the errors that callers act on.
func classifyError(err error) error {
	if refused, ok := errors.AsType[*redisio.RefusedError](err); ok {
		switch refused.Code {
		case "OOM":
			return fmt.Errorf("%w: %w", ErrFull, err)
		case "MISCONF":
			return fmt.Errorf("%w: %w", ErrNotSaved, err)
		case "NOREPLICAS":
			return fmt.Errorf("%w: %w", ErrNotEnoughReplicas, err)
		}
		return fmt.Errorf("%w: %w", ErrNotLeader, err)
	}
	if errors.Is(err, redisstream.ErrDeleted) {
		return fmt.Errorf("%w: %w", ErrUnknownPartition, err)
	}
	return fmt.Errorf("%w: %w", ErrNotLeader, err)
}

func readError(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", ErrTimeout, err)
	}
	return fmt.Errorf("%w: %w", ErrNotLeader, err)
}

func readErrorOrNil(err error) error {
	if err == nil {
		return nil
	}
	return readError(err)
}
