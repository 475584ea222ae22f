package copying_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
)

// twoShards presents one stream as being on a shard of its own.
type twoShards struct {
	copying.LocalTier
	stream       string
	failing      atomic.Bool
	unreplicated bool // how the shard fails; otherwise it fails over whenever it is read
	failovers    atomic.Int64
}

func (s *twoShards) IdentityOf(stream string) redisio.Identity {
	if stream == s.stream {
		return redisio.Identity{RunID: "second", ReplID: fmt.Sprint(s.failovers.Load())}
	}
	return s.LocalTier.IdentityOf(stream)
}

func (s *twoShards) ReadPage(
	ctx context.Context, keys redisstream.Keys, cache *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	if keys.Stream == s.stream && s.failing.Load() && !s.unreplicated {
		s.failovers.Add(1)
	}
	return s.LocalTier.ReadPage(ctx, keys, cache, q, sink)
}

func (s *twoShards) Confirm(id redisio.Identity, _ int, done func(error)) {
	if id.RunID == "second" && s.failing.Load() && s.unreplicated {
		done(redisio.ErrReplicasBehind)
		return
	}
	done(nil)
}

func TestFailingShardKeepsOnlyItsPartitionsFromBeingCopied(t *testing.T) {
	for name, unreplicated := range map[string]bool{"no replica": true, "failover": false} {
		t.Run(name, func(t *testing.T) {
			c := tiertest.New(t)
			affected := c.Tiered("orders", map[string]string{"min.insync.replicas": "2"})
			healthy := c.AddPartition(affected.Topic)
			shards := &twoShards{LocalTier: c.LocalStore, stream: affected.Keys.Stream, unreplicated: unreplicated}
			copier := c.Storage.Copier
			copier.Redis, copier.Replicas = shards, shards
			affected.AddSealed(10, time.Hour, 10)
			healthy.AddSealed(20, time.Hour, 10)

			shards.failing.Store(true)
			c.Tick()
			healthy.ExpectOffsets(0, 0, 20)
			if _, state := c.Files(healthy); state.Ends[0] != 0 || copier.Failing() == nil {
				t.Errorf("the table ends at %v, and the reported failure is %v", state.Ends, copier.Failing())
			}
			if unreplicated && c.Copied.Files != 1 {
				t.Errorf("%d files were uploaded, want only the one that was committed", c.Copied.Files)
			}
			shards.failing.Store(false)
			c.Tick()
			c.Holds(affected, 0, 10)
			c.Holds(healthy, 0, 20)
		})
	}
}

// lostWhileReading confirms replicas only until a page has been read.
type lostWhileReading struct{ *twoShards }

func (s lostWhileReading) ReadPage(
	ctx context.Context, keys redisstream.Keys, cache *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	s.failing.Store(true)
	return s.twoShards.ReadPage(ctx, keys, cache, q, sink)
}

func TestCopyIsNotCommittedIfTheReplicaIsLostWhileReading(t *testing.T) {
	c := tiertest.New(t)
	log := c.Tiered("orders", map[string]string{"min.insync.replicas": "2"})
	shards := lostWhileReading{&twoShards{LocalTier: c.LocalStore, stream: log.Keys.Stream, unreplicated: true}}
	c.Storage.Copier.Redis, c.Storage.Copier.Replicas = shards, shards
	log.AddSealed(10, time.Hour, 10)
	c.Tick()
	if _, state := c.Files(log); state.Ends[0] != 0 || c.Copied.Files != 1 {
		t.Errorf("the table ends at %v after %d uploads, want nothing committed after one", state.Ends, c.Copied.Files)
	}
}
