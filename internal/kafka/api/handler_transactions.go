package api

import (
	"io"
	"time"
)

// transactionHandler hands out producer ids, and serves the requests that build, end and inspect transactions.
type transactionHandler struct {
	topics Topics
	txns   Transactions
	now    func() time.Time
	random io.Reader

	lookup   *topicLookup
	failures *failureReporter
}

func newTransactionHandler(d *Deps, shared *collaborators) *transactionHandler {
	return &transactionHandler{
		topics: d.Topics,
		txns:   d.Txns,
		now:    d.Now,
		random: d.Random,

		lookup:   shared.lookup,
		failures: shared.failures,
	}
}
