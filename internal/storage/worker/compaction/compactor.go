// Package compaction implements log compaction in Redis, for topics without a table. It keeps the newest record of each
// key at its offset, and frees the memory of the others and of records without a key. Package iceberg/tables/compact
// compacts tiered topics, whose records stay as they are in Redis.
//
// # When a pass runs
//
// As in Kafka, a log has a clean part, which a pass has been through, and a dirty part after it. A pass reads both, so
// it waits until it is likely to remove a good share of what it reads. It is due if
//
//   - the dirty records exceed min.cleanable.dirty.ratio of all,
//   - the oldest dirty record is older than max.compaction.lag.ms,
//   - the newest tombstone has been clean for delete.retention.ms, or
//   - producers are waiting for memory, and anything is dirty (see throttledRatio).
//
// # What it leaves alone
//
// Unlike Kafka's cleaner, a pass also compacts the open segment, because memory is scarcer than a disk. It stops before
// the records within min.compaction.lag.ms, the first open transaction, and the newest append.
//
// # How memory is freed
//
// XDEL frees a stream's node only when its last entry goes, so removing records frees little. A stream that has become
// sparse is therefore rewritten after the pass, in one of two ways. Usually its entries are copied to a new stream, which
// then replaces it. If Redis has no room for that, they are moved in small steps, each of which frees what it takes. A
// move is the last resort, because the log is split between two streams meanwhile, and retention and copying must wait.
package compaction

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction/rewrite"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// Observer receives the compactor's metrics. Its methods must not block.
type Observer interface {
	// CompactionPassed reports a pass: its duration, the records it scanned and removed, and the error that ended it
	// early.
	CompactionPassed(took time.Duration, scanned, removed int64, err error)
	// StreamRewritten reports the bytes that a rewrite freed, or the error that prevented it.
	StreamRewritten(bytes int64, err error)
}

// Compactor compacts partitions. It keeps no state between calls, so any process can run the next pass.
type Compactor struct {
	localStore *redisstream.Store
	memory     int64        // limit of the offset map, in bytes
	taken      func() int64 // the part of memory that is in use elsewhere
	now        func() time.Time
	observer   Observer
	log        *slog.Logger
	replicas   replicas.Confirmer // nil: do not wait for replicas
}

// New returns a compactor for the Redis that holds the messages. memory bounds the offset map of a pass, in bytes. A
// pass that finds more keys ends early, and the next pass continues there.
func New(s *redisstream.Store, memory int64, o Observer, log *slog.Logger) *Compactor {
	return &Compactor{
		localStore: s, memory: memory, taken: func() int64 { return 0 }, now: time.Now, observer: o, log: log,
	}
}

// ShareMemory makes each pass do without the bytes that taken returns. It must be called before the first pass.
func (c *Compactor) ShareMemory(taken func() int64) { c.taken = taken }

// AwaitReplicas restricts passes to records below the high watermark. It must be called before the first pass.
func (c *Compactor) AwaitReplicas(r replicas.Confirmer) { c.replicas = r }

// Compact runs one pass over a partition if one is due, and frees the memory of removed records.
func (c *Compactor) Compact(ctx context.Context, t *tick.Target) error {
	current := &t.Status
	if current.Err != nil || !current.Exists || current.TopicID != t.TopicID || hasReferences(current) {
		return nil
	}
	if !t.Throttled { // otherwise producers are waiting for this pass
		ctx = redisio.Yielding(ctx)
	}
	status := *current // copied, because a move modifies it
	p := &pass{
		Compactor: c, began: c.now(), status: &status, state: newState(t),
		identity: c.localStore.IdentityOf(t.Keys.Stream),
		redis:    rewrite.Writer{Store: c.localStore, Keys: t.Keys, Claim: t.Claim(), Open: current.Open},
	}
	err := p.finishInterrupted(ctx, current.HasRewrite)
	if err == nil {
		err = p.passIfDue(ctx, t)
	}
	if err == nil {
		err = p.rewrite(ctx)
	}
	if errors.Is(err, redisstream.ErrRolled) || errors.Is(err, redisstream.ErrDeleted) {
		return nil // the next tick reads the new state
	}
	if err != nil {
		return fmt.Errorf("compact topic %s partition %d: %w", t.Ref.Topic, t.Ref.Partition, err)
	}
	return nil
}

// hasReferences reports whether some records are in L0 objects, where a pass cannot read them. That lasts from when the
// tier of a shared topic is turned off until retention has dropped its references.
func hasReferences(s *redisstream.PartitionStatus) bool {
	if s.Length > 0 && s.Referenced > 0 {
		return true
	}
	return slices.ContainsFunc(s.Segments, func(seg redisstream.Segment) bool { return seg.Referenced > 0 })
}

// passIfDue runs a pass if one is due, and reports it.
func (p *pass) passIfDue(ctx context.Context, t *tick.Target) error {
	due, err := p.plan(ctx)
	if err != nil || !due {
		return err
	}
	err = p.run(ctx)
	log := p.log.With("topic", t.Ref.Topic, "partition", t.Ref.Partition)
	took := p.now().Sub(p.began)
	if errors.Is(err, redisio.ErrReplicasBehind) {
		log.Debug("compaction waits for Redis's replicas", "error", err)
		return nil
	}
	p.observer.CompactionPassed(took, p.scanned, p.removed, err)
	if err == nil {
		level := slog.LevelInfo
		if p.state.throttled { // passes then follow each other every second
			level = slog.LevelDebug
		}
		log.Log(ctx, level, "compacted", "below", p.to, "records", p.scanned, "removed", p.removed, "took", took)
	}
	return err
}
