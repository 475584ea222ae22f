package txncoord

import (
	"context"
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
	// A decided transaction is due at the time 0.
	decided, err := newStore(client, Settings{Namespace: namespace, RedisTimeout: timeout}).readDue(ctx, 0)
	for _, state := range decided {
		topics = slices.AppendSeq(topics, maps.Keys(state.Participants.Partitions))
	}
	return topics, err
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
