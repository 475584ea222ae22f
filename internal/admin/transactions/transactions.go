// Package transactions lists open transactions through the brokers (KIP-664).
package transactions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// describedPerRequest bounds the size of a request.
const describedPerRequest = 1000

// Transaction is one that has begun, and whose markers are not all written.
type Transaction struct {
	ID            string             `json:"transactional_id"`
	State         string             `json:"state" doc:"Ongoing, PrepareCommit, PrepareAbort or PrepareEpochFence."`
	Coordinator   int32              `json:"coordinator_id"`
	ProducerID    int64              `json:"producer_id"`
	ProducerEpoch int16              `json:"producer_epoch"`
	StartMs       int64              `json:"started" doc:"Unix milliseconds."`
	TimeoutMs     int32              `json:"timeout_ms"`
	Partitions    map[string][]int32 `json:"partitions" doc:"By topic, for the topics that the caller may describe."`
}

// Open returns the open transactions that the user may describe and wanted selects, oldest first. With an error the
// list is incomplete, and nil if no broker responded.
func Open(ctx context.Context, client *kadm.Client, wanted func(id string) bool) ([]Transaction, error) {
	states := []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}
	listed, problem := client.ListTransactions(ctx, nil, states)
	if shards, ok := errors.AsType[*kadm.ShardErrors](problem); ok && !shards.AllFailed {
		problem = fmt.Errorf("broker %d did not list its transactions", shards.Errs[0].Broker.NodeID)
	} else if problem != nil {
		return nil, fmt.Errorf("list transactions: %w", problem)
	}
	open := []Transaction{}
	ids := slices.DeleteFunc(listed.TransactionalIDs(), func(id string) bool { return !wanted(id) })
	for chunk := range slices.Chunk(ids, describedPerRequest) {
		described, err := client.DescribeTransactions(ctx, chunk...)
		for _, d := range described {
			if d.Err == nil && slices.Contains(states, d.State) { // others have ended since they were listed
				open = append(open, fromDescribed(d))
			} else if !errors.Is(d.Err, kerr.TransactionalIDNotFound) {
				err = cmp.Or(err, d.Err)
			}
		}
		if err != nil && problem == nil {
			problem = fmt.Errorf("describe transactions: %w", err)
		}
	}
	slices.SortFunc(open, func(a, b Transaction) int {
		return cmp.Or(cmp.Compare(a.StartMs, b.StartMs), cmp.Compare(a.ID, b.ID))
	})
	return open, problem
}

func fromDescribed(d kadm.DescribedTransaction) Transaction {
	t := Transaction{
		ID: d.TxnID, State: d.State, Coordinator: d.Coordinator, ProducerID: d.ProducerID,
		ProducerEpoch: d.ProducerEpoch, StartMs: d.StartTimestamp, TimeoutMs: d.TimeoutMillis,
		Partitions: map[string][]int32{},
	}
	for _, topic := range d.Topics.Sorted() {
		t.Partitions[topic.Topic] = topic.Partitions
	}
	return t
}
