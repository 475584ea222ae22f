package txncoord

import (
	"context"
	"fmt"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// Committing returns the ids of the producers, on any coordinator, whose commit is decided but may still lack markers.
// EndTxn responds at that point, so a reader that must see every acknowledged commit waits for these.
func (c *Coordinator) Committing(ctx context.Context) (map[int64]bool, error) {
	producers, err := c.store.committing(ctx)
	if err != nil {
		return nil, fmt.Errorf("read decided transactions: %w", err)
	}
	return producers, nil
}

func (s *store) committing(ctx context.Context) (map[int64]bool, error) {
	decided := s.client.B().Zrangebyscore().Key(s.openKey).Min("0").Max("0").Build()
	ids, err := s.do(ctx, decided).AsStrSlice()
	if err != nil || len(ids) == 0 {
		return nil, err
	}

	reads := make(rueidis.Commands, len(ids))
	for i, id := range ids {
		reads[i] = s.client.B().Hget().Key(s.key(id)).Field("state").Build()
	}
	ctx, cancel := context.WithTimeout(ctx, s.set.RedisTimeout)
	defer cancel()

	producers := map[int64]bool{}
	for i, reply := range s.client.DoMulti(ctx, reads...) {
		text, err := reply.ToString()
		if rueidis.IsRedisNil(err) { // The id has been deleted meanwhile.
			continue
		}
		if err != nil {
			return nil, err
		}
		state, err := s.decode(ids[i], text)
		if err != nil {
			return nil, err
		}
		if state.Phase == txn.PrepareCommit {
			producers[state.Marker.Producer.ID] = true
		}
	}
	return producers, nil
}
