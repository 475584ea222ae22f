package txncoord

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// ReadOpen returns the open transactions of all coordinators by transactional id, as Redis has them. It claims none.
func ReadOpen(
	ctx context.Context, client rueidis.Client, namespace string, timeout time.Duration,
) (map[string]txn.State, error) {
	return newStore(client, Settings{Namespace: namespace, RedisTimeout: timeout}).readDue(ctx, math.MaxInt64)
}

// CommittingTopics returns the topics of the transactions that are decided, and may still lack a marker.
func CommittingTopics(
	ctx context.Context, client rueidis.Client, namespace string, timeout time.Duration,
) (topics []uuid.UUID, _ error) {
	decided, err := newStore(client, Settings{Namespace: namespace, RedisTimeout: timeout}).readDecided(ctx)
	for _, state := range decided {
		topics = slices.AppendSeq(topics, maps.Keys(state.Participants.Partitions))
	}
	return topics, err
}

// CommittingProducers returns the ids of the producers, on any coordinator, whose commit is decided but may still lack
// markers. EndTxn responds at that point, so a reader that must see every acknowledged commit waits for these.
func (c *Coordinator) CommittingProducers(ctx context.Context) (map[int64]bool, error) {
	decided, err := c.store.readDecided(ctx)
	if err != nil {
		return nil, fmt.Errorf("read decided transactions: %w", err)
	}

	producers := map[int64]bool{}
	for _, state := range decided {
		if state.Phase == txn.PrepareCommit {
			producers[state.Marker.Producer.ID] = true
		}
	}
	return producers, nil
}

// readDecided relies on decided transactions being due at the time 0.
func (s *store) readDecided(ctx context.Context) (map[string]txn.State, error) {
	return s.readDue(ctx, 0)
}

// readDue returns the open transactions that are due up to a time.
func (s *store) readDue(ctx context.Context, ms int64) (map[string]txn.State, error) {
	ids, err := s.before(ctx, s.openKey, ms)
	if err != nil {
		return nil, err
	}
	open := map[string]txn.State{}
	for page := range slices.Chunk(ids, pageSize) {
		err := s.read(ctx, page, func(id string, state txn.State) {
			if state.Open() {
				open[id] = state
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return open, nil
}
