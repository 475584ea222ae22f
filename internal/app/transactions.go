package app

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/kafka/api"
)

// openTransactions opens the transaction coordinator. It uses k.handler, which must be set before it runs.
func (k *kafkaRole) openTransactions() api.Transactions {
	p := k.parts
	c := &p.cfg.Transactions
	k.transactions = txncoord.New(txncoord.Settings{
		Namespace: p.cfg.Namespace, RedisTimeout: p.cfg.Redis.Timeout,
		MaxTimeout: c.MaxTimeout, IDExpiration: c.IDExpiration, ScanInterval: 10 * time.Second, MaxIDs: c.MaxIDs,
		MaxOpen: c.MaxOpen,
	}, txncoord.Dependencies{
		Redis:   p.redis,
		Storage: transactionStorage{p},
		Cluster: p.store.Cluster,
		MarkPartition: func(ctx context.Context, topic uuid.UUID, index int32, m txn.Marker) error {
			return k.handler.MarkPartition(ctx, topic, index, m)
		},
		MarkGroup:     k.groups.WriteMarker,
		NewProducerID: func() int64 { return api.ProducerID(time.Now(), rand.Uint32()) },
		Observer:      p.metrics.Transactions,
		Log:           p.log.With(componentKey, "coordinator"),
		Now:           time.Now,
	})
	return api.Transactions{
		Coordinator: k.transactions, Logs: reportedLogs{p.logs, p.activity}, Offsets: k.groups,
	}
}
