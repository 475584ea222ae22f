package api

import (
	"context"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// failingTransactions is a coordinator that fails every request with one error.
type failingTransactions struct{ err error }

func transactionsFailing(err error) Transactions {
	f := failingTransactions{err}
	return Transactions{Coordinator: f, Logs: f, Offsets: f}
}

func (failingTransactions) Coordinator(string) (int32, error) { return 1, nil }

func (f failingTransactions) Init(context.Context, string, txn.Producer, int32) (txn.Producer, error) {
	return txn.NoProducer(), f.err
}

func (f failingTransactions) Add(context.Context, txncoord.AddRequest) (txncoord.AddResult, error) {
	return txncoord.AddResult{}, f.err
}

func (f failingTransactions) Enlist(ctx context.Context, req txncoord.AddRequest) (txncoord.AddResult, error) {
	return f.Add(ctx, req)
}

func (f failingTransactions) End(context.Context, string, txn.Producer, bool, bool) (txn.Producer, error) {
	return txn.NoProducer(), f.err
}

func (f failingTransactions) Describe(context.Context, string) (txn.State, error) {
	return txn.State{}, f.err
}

func (f failingTransactions) List(context.Context, func(string) bool) ([]txncoord.Listing, error) {
	return nil, f.err
}

func (failingTransactions) OpenTransaction(partition.Ref, int64, int16) int64 { return 0 }

func (f failingTransactions) WriteMarker(
	_ partition.Ref, _ partition.Marker, _ partition.AppendOptions, done func(error),
) {
	done(f.err)
}

func (failingTransactions) CommitPending(ctx context.Context, _ string, req groupcoord.TxnCommitRequest) error {
	_, err := req.Enlist(ctx)
	return err
}
