// Package replicas waits until Redis's replicas have a change, so that a failover cannot undo it after it was acted on.
package replicas

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// Confirmer is implemented by redisio.Replicas. It is safe for concurrent use and does not block.
type Confirmer interface {
	// Confirm calls done once. The error is nil when the replicas that are in sync, and enough for this
	// min.insync.replicas, have every write that the Redis with this identity accepted before the call.
	Confirm(id redisio.Identity, minInSync int, done func(error))
}

// Shards confirms reads that were all made before its first use, with one wait for each shard. It is not safe for
// concurrent use.
type Shards struct {
	confirmer Confirmer
	minInSync int
	outcomes  map[redisio.Identity]error
}

// NewShards takes the arguments of Wait.
func NewShards(r Confirmer, minInSync int) *Shards {
	return &Shards{confirmer: r, minInSync: minInSync, outcomes: map[redisio.Identity]error{}}
}

// Wait returns the outcome of the wait for a shard.
func (s *Shards) Wait(ctx context.Context, id redisio.Identity) error {
	err, asked := s.outcomes[id]
	if !asked {
		err = Wait(ctx, s.confirmer, id, s.minInSync)
		s.outcomes[id] = err
	}
	return err
}

// Wait waits until the writes accepted by the Redis with this identity are as safe as an acknowledged record of a topic
// with this min.insync.replicas. It returns at once if r is nil.
func Wait(ctx context.Context, r Confirmer, id redisio.Identity, minInSync int) error {
	if r == nil {
		return nil
	}
	_, err := redisio.Await(ctx, func(done func(struct{}, error)) {
		r.Confirm(id, minInSync, func(err error) { done(struct{}{}, err) })
	})
	if err != nil {
		return fmt.Errorf("wait for replicas: %w", err)
	}
	return nil
}
