package redisconn

import (
	"context"
	"fmt"

	"github.com/redis/rueidis"
)

// Managed is what korvet can do with a Redis that it runs itself: a child, or the servers of a replicated cluster. It
// is safe for concurrent use.
type Managed interface {
	// Sync returns once every write that the primary has accepted before the call is on its disk.
	Sync(ctx context.Context) error
	// Timeline returns a name that changes whenever acknowledged writes may have been lost, and before the server that
	// lacks them can be reached. It is empty if that is not known.
	Timeline(ctx context.Context) (string, error)
}

// Disk is the disk of a child Redis that has the only copy of its data. It is safe for concurrent use.
type Disk interface {
	// SyncRun returns nil once every write that the server with this run id has accepted before the call is on disk.
	SyncRun(ctx context.Context, runID string) error
}

// WaitsForDisk reports whether a write is confirmed only once the primary has synced it.
func (o *Options) WaitsForDisk() bool { return o.WaitAOF || o.Disk != nil }

func managedOf(c rueidis.Client) Managed {
	if own, ok := c.(*client); ok {
		return own.topology.opts.Managed
	}
	return nil
}

// Sync makes all that was written or read through c so far survive a power failure, if korvet runs that Redis. With
// any other Redis it does nothing, and Options.WaitAOF has that task. Errors wrap ErrNotDurable.
func Sync(ctx context.Context, c rueidis.Client) error {
	managed := managedOf(c)
	if managed == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, durableTimeout)
	defer cancel()
	if err := managed.Sync(ctx); err != nil {
		return fmt.Errorf("%w: %v", ErrNotDurable, err)
	}
	return nil
}

// Persistently is Durably followed by Sync, for a change that clients keep and build on.
//
// The order matters in a replicated cluster. The wait for the replicas raises the replication counter, and after a
// power failure of all machines, the disk with the highest counter wins the election.
func Persistently(ctx context.Context, c rueidis.Client, key string, write func() error) error {
	if err := Durably(ctx, c, key, write); err != nil {
		return err
	}
	if managedOf(c) == nil {
		ReplicasOf(c).traceChange(ctx, key)
	}
	return Sync(ctx, c)
}
