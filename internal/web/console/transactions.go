package console

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/admin/transactions"
)

type openTransaction struct {
	transactions.Transaction
	AgeMs int64 `json:"age_ms"`
}

type transactionList struct {
	Transactions []openTransaction `json:"transactions"`
	Paging       paging            `json:"paging"`
	Warning      string            `json:"warning,omitempty"`
}

func listTransactions(q *request) (*transactionList, error) {
	ctx, cancel := context.WithTimeout(q.ctx, brokersTimeout)
	defer cancel()
	all, problem := transactions.Open(ctx, q.admin, q.matches)
	if all == nil {
		return nil, problem
	}
	page, paging, err := sortedPage(q, all, columns[transactions.Transaction]{
		"id":      func(t transactions.Transaction) sortKey { return byText(t.ID) },
		"state":   func(t transactions.Transaction) sortKey { return byText(t.State) },
		"age":     func(t transactions.Transaction) sortKey { return byNumber(-t.StartMs) },
		"timeout": func(t transactions.Transaction) sortKey { return byNumber(t.TimeoutMs) },
	})
	list := &transactionList{[]openTransaction{}, paging, q.warning(problem)}
	for _, t := range page {
		list.Transactions = append(list.Transactions, openTransaction{t, max(0, time.Now().UnixMilli()-t.StartMs)})
	}
	return list, err
}
