package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

func TestUnreachableTransactionCoordinatorIsNeverAnAbort(t *testing.T) {
	for cause, want := range map[error]string{
		txn.ErrUnavailable: "COORDINATOR_NOT_AVAILABLE", txn.ErrNotCoordinator: "NOT_COORDINATOR",
		txn.ErrConcurrent: "CONCURRENT_TRANSACTIONS",
	} {
		b := newBroker(t, nil)
		b.deps.Txns = transactionsFailing(cause)
		b.rebuild()
		got := codeName(do[*kmsg.EndTxnResponse](b, &kmsg.EndTxnRequest{TransactionalID: "x", Commit: true},
			5).ErrorCode)
		if got != want {
			t.Errorf("EndTxn: %s, want %s", got, want)
		}
		commit := &kmsg.TxnOffsetCommitRequest{
			Topics: []kmsg.TxnOffsetCommitRequestTopic{
				{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)},
			},
		}
		v5 := codeName(do[*kmsg.TxnOffsetCommitResponse](b, commit, 5).Topics[0].Partitions[0].ErrorCode)
		if v5 != "COORDINATOR_NOT_AVAILABLE" {
			t.Errorf("TxnOffsetCommit after %q: %s", cause, v5)
		}
	}
}

func TestInspectingTransactionsFailsOnlyWithErrorsThatJavaRetries(t *testing.T) {
	for cause, want := range map[error]string{
		txn.ErrUnavailable:    "COORDINATOR_NOT_AVAILABLE",
		txn.ErrNotCoordinator: "NOT_COORDINATOR",
		txn.ErrConcurrent:     "COORDINATOR_LOAD_IN_PROGRESS",
	} {
		b := newBroker(t, nil)
		b.deps.Txns = transactionsFailing(cause)
		b.rebuild()
		list := do[*kmsg.ListTransactionsResponse](b, kmsg.NewPtrListTransactionsRequest(), 2)
		if got := codeName(list.ErrorCode); got != "COORDINATOR_LOAD_IN_PROGRESS" {
			t.Errorf("ListTransactions after %q: %s", cause, got)
		}
		describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}
		got := codeName(do[*kmsg.DescribeTransactionsResponse](b, describe, 0).TransactionStates[0].ErrorCode)
		if got != want {
			t.Errorf("DescribeTransactions after %q: %s, want %s", cause, got, want)
		}
	}
}
