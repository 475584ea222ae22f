// Package memory joins the measurements of Redis's memory with what explains them: failed copies and open transactions.
package memory

import (
	"context"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/pressure/measure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Source returns the source of snapshots of Redis's memory, given connections for metadata and messages.
func Source(namespace string, metadata rueidis.Client, messages *redisstream.Store) measure.Source {
	return measure.Source{
		Namespace: namespace, Redis: messages,
		Failures: freshness.Source{Namespace: namespace, Metadata: metadata, Messages: messages}.Failures,
		Transactions: func(ctx context.Context) ([]measure.Transaction, error) {
			return openTransactions(ctx, metadata, namespace)
		},
	}
}

// openTransactions returns the transactions that could be read, even with an error.
func openTransactions(ctx context.Context, metadata rueidis.Client, namespace string) ([]measure.Transaction, error) {
	states, err := txncoord.ReadOpen(ctx, metadata, namespace, measure.DetailTimeout)
	var open []measure.Transaction
	for id, state := range states {
		open = append(open, measure.Transaction{
			Transaction: pressure.Transaction{Producer: state.Producer.ID, Serial: state.Serial},
			ID:          id,
			Began:       time.UnixMilli(state.StartMs),
			Timeout:     time.Duration(state.TimeoutMs) * time.Millisecond,
			Includes:    state.Participants.HasPartition,
		})
	}
	return open, err
}
