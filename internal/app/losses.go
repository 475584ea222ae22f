package app

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/tornwrite"
)

// lossInterval is how often a broker looks for a new Redis server, and stores the losses that it has found.
const lossInterval = 500 * time.Millisecond

// lossRecorder has partitions repaired after Redis has changed, and stores what is lost. It is safe for concurrent use.
type lossRecorder struct {
	log *slog.Logger
	// survival is how long after a rewind a broker that has died is certainly missing from the list.
	survival time.Duration
	store    atomic.Pointer[metadata.Store] // nil until it is open
	servers  serverChanges

	mu       sync.Mutex
	unstored map[string]metadata.Loss // by id
	rewinds  map[string]pendingRewind // by id; those whose brokers have not been checked yet
}

// pendingRewind is a loss of confirmed writes, with the brokers that were live before it.
type pendingRewind struct {
	metadata.Loss
	brokers []metadata.Node
}

func newLossRecorder(log *slog.Logger, stale time.Duration) *lossRecorder {
	return &lossRecorder{
		log: log, survival: 2 * stale, unstored: map[string]metadata.Loss{}, rewinds: map[string]pendingRewind{},
	}
}

// recordsLost notes a loss that a partition has found. It does not block.
func (r *lossRecorder) recordsLost(l partition.Loss) {
	id := fmt.Sprintf("%s:%d:%d-%d", l.Ref.TopicID(), l.Ref.Partition, l.From, l.To)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unstored[id] = metadata.Loss{
		ID: id, Kind: metadata.LostRecords, TimeMs: time.Now().UnixMilli(), Topic: l.Ref.Topic,
		Partition: l.Ref.Partition, From: l.From, To: l.To, Records: l.Records, Reused: l.Reused,
	}
}

// partitionDamaged implements tornwrite.Sweeper.OnDamage.
func (r *lossRecorder) partitionDamaged(d tornwrite.Damage) {
	id := fmt.Sprintf("torn:%s:%d:%d", d.Topic, d.Partition, d.End)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unstored[id] = metadata.Loss{
		ID: id, Kind: metadata.LostRecords, TimeMs: time.Now().UnixMilli(), Topic: d.Topic, Partition: d.Partition, To: d.End,
	}
}

// redisRewound implements redisconn.Durability.OnRewind.
func (r *lossRecorder) redisRewound(address string, server redisio.Identity) {
	store := r.store.Load()
	loss := metadata.Loss{
		ID: "rewind:" + server.RunID + server.ReplID, Kind: metadata.RedisRewound, TimeMs: time.Now().UnixMilli(),
		Redis: address,
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.rewinds[loss.ID]; known || store == nil {
		return
	}
	r.log.Warn("Redis went back in time: its new primary lacks writes that were confirmed", "redis", address)
	r.unstored[loss.ID] = loss
	r.rewinds[loss.ID] = pendingRewind{loss, store.Cluster.Nodes()}
}

// run checks the logs whenever a Redis server has changed, and stores losses, until ctx ends.
func (r *lossRecorder) run(ctx context.Context, logs *partition.Manager, identity func() redisio.Identity) {
	checked := identity()
	for tick := time.Tick(lossInterval); ; {
		r.servers.see(identity(), time.Now())
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		if current := identity(); current != checked && logs.CheckLogs(ctx) {
			checked = current
		}
		r.checkSurvivors()
		r.flush(ctx)
	}
}

// checkSurvivors adds to each rewind the brokers that did not outlive it.
func (r *lossRecorder) checkSurvivors() {
	cluster := r.store.Load().Cluster
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, rw := range r.rewinds {
		if time.Since(time.UnixMilli(rw.TimeMs)) < r.survival || cluster.CutOff() {
			continue
		}
		delete(r.rewinds, id)
		for _, before := range rw.brokers {
			sameStart := func(n metadata.Node) bool { return n.BootID == before.BootID }
			if !slices.ContainsFunc(cluster.Nodes(), sameStart) {
				rw.Brokers = append(rw.Brokers, before.ID)
			}
		}
		if len(rw.Brokers) > 0 {
			r.unstored[id] = rw.Loss
		}
	}
}

// flush stores the losses. Each is stored again until the replicas have confirmed it.
func (r *lossRecorder) flush(ctx context.Context) {
	r.mu.Lock()
	losses := slices.Collect(maps.Values(r.unstored))
	r.mu.Unlock()
	for _, loss := range losses {
		if err := r.store.Load().RecordLoss(ctx, loss); err != nil {
			r.log.Debug("cannot record a loss yet", "error", err)
			continue
		}
		r.mu.Lock()
		delete(r.unstored, loss.ID)
		r.mu.Unlock()
	}
}
