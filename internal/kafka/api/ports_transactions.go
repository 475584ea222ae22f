package api

import (
	"context"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Transactions holds the dependencies for transactional producers. All are safe for concurrent use.
type Transactions struct {
	Coordinator TxnCoordinator
	Logs        TxnLogs
	Offsets     TxnOffsets
}

// TxnCoordinator returns the error kinds of package txn. Its changes are durable when a method returns.
type TxnCoordinator interface {
	// Coordinator returns the broker that an id is placed on.
	Coordinator(id string) (int32, error)
	// Init fences earlier producers and returns the caller's identity.
	Init(ctx context.Context, id string, current txn.Producer, timeoutMs int32) (txn.Producer, error)
	// Add adds or verifies participants.
	Add(ctx context.Context, req txncoord.AddRequest) (txncoord.AddResult, error)
	// Enlist is Add for an id that may be placed on another broker.
	Enlist(ctx context.Context, req txncoord.AddRequest) (txncoord.AddResult, error)
	// End decides a transaction and returns the identity for the next one.
	End(ctx context.Context, id string, p txn.Producer, commit, bumpEpoch bool) (txn.Producer, error)
	// Describe returns an id's state.
	Describe(ctx context.Context, id string) (txn.State, error)
	// List returns the wanted ids of this broker, in order.
	List(ctx context.Context, wanted func(id string) bool) ([]txncoord.Listing, error)
}

// TxnLogs provides the transactional operations on partitions. The contract of Logs applies.
type TxnLogs interface {
	// OpenTransaction returns the serial of a producer's open transaction from memory, or 0.
	OpenTransaction(p partition.Ref, producerID int64, epoch int16) int64
	// WriteMarker queues a marker like a batch, and calls done once.
	WriteMarker(p partition.Ref, m partition.Marker, opt partition.AppendOptions, done func(error))
}

// TxnOffsets stores transactional offset commits. The contract of GroupOffsets applies.
type TxnOffsets interface {
	// CommitPending stores all offsets or none, to take effect when the transaction commits.
	CommitPending(ctx context.Context, group string, req groupcoord.TxnCommitRequest) error
}
