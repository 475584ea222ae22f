package app

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/kafka/relay"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// runExpiry removes, at every tick, the keys that would have a time to live if Redis could not evict such keys.
func (p *parts) runExpiry(ctx context.Context, tick time.Duration) {
	for ticks := time.Tick(tick); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		if err := errors.Join(p.expireMailboxes(ctx), p.expireDeletions(ctx)); err != nil && ctx.Err() == nil {
			p.log.Warn("cannot remove expired keys: trying again at the next tick", componentKey, "worker",
				"error", err)
		}
	}
}

func (p *parts) expireMailboxes(ctx context.Context) error {
	departed, err := p.store.Cluster.DepartedBrokers(ctx)
	if err != nil {
		return err
	}
	ns := p.cfg.Namespace
	prefixes := []string{
		txncoord.MailboxPrefix(ns), relay.MailboxPrefix(ns), statusMailboxPrefix(ns), deadLetterMailboxPrefix(ns),
	}
	return mailbox.Expire(ctx, p.redis, prefixes, departed)
}

func (p *parts) expireDeletions(ctx context.Context) error {
	return p.store.Deletions.ExpireDeletions(ctx, func(topic string, id uuid.UUID, n int32) error {
		keys := redisstream.NewKeys(p.cfg.Namespace, topic, n)
		return p.localStore.RemoveTombstone(ctx, keys, partition.Ref{ID: id}.TopicID())
	})
}
