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
