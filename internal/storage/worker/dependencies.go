package worker

import (
	"context"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// Topics lists all topics. Callers must not modify the list.
type Topics interface{ All() []*metadata.Topic }

// Redis is the worker's interface to the Redis that holds the messages. Each write is one script that carries a Claim,
// does a bounded amount of work and may be repeated. It is safe for concurrent use.
type Redis interface {
	statusRedis
	sizeRedis
	segmentRedis
	retentionRedis
	mergeRedis
	untierRedis
}

// Leases assigns buckets to workers. leases.Store implements it.
type Leases interface {
	Lease(ctx context.Context, q leases.Request) (fences []int64, err error)
}

// TopicTables maps topics to their tables in the remote tier. It is safe for concurrent use.
type TopicTables interface {
	TableOf(topic uuid.UUID) (metadata.Table, bool)
	// DropTable detaches a table from its topic. It may be repeated.
	DropTable(ctx context.Context, t metadata.Table) error
}

// Compactor compacts one partition. It is called for several partitions concurrently.
type Compactor interface {
	Compact(ctx context.Context, t *tick.Target) error
}

// Maintainer applies retention to the remote tier and maintains its tables, in the background.
type Maintainer interface {
	Maintain(ctx context.Context, jobs []upkeep.Job)
	Wait()
}

// Provisioner creates the tables of tiered topics in the background.
type Provisioner interface {
	Sync(ctx context.Context, all []*metadata.Topic)
	Wait()
}

// Activity lists the partitions that brokers are changing. activity.Feed implements it.
type Activity interface {
	Poll(ctx context.Context) (active []activity.ID, complete bool)
}

// StatusObserver is told when the worker reads a tiered partition, or changes any. uncopied.Tracker implements it. Its
// methods are called concurrently, and must not block.
type StatusObserver interface {
	StatusRead(ref partition.Ref, status *redisstream.PartitionStatus, began time.Time)
	StatusChanged(ref partition.Ref)
}

// Observer receives the worker's metrics. Its methods must not block.
type Observer interface {
	WorkerLeads(leads bool)
	WorkerTicked(took time.Duration)
	WorkerFailed(operation string)
	SegmentSealed()
	SegmentDropped()
	SegmentEvicted() // a dropped segment that local retention would have kept
	RecordsTrimmed(records int64)
	BytesFreed(bytes int64)
	LocalBytes(byTopic map[string]int64)
	RedisFull(stuck bool) // stuck: Redis is full and nothing can be freed
}

// Settings configure the storage worker.
type Settings struct {
	Namespace string
	Owner     string        // unique to this start of the process
	Tick      time.Duration // interval between two checks of all partitions
	Lease     time.Duration // how long a stuck worker keeps its buckets; greater than Tick
	Session   time.Duration // how long a worker without heartbeats keeps them; at most Lease, and 0 means Lease
	Passes    int           // concurrent compaction passes; 0 means 1
	HighWater int           // percent of maxmemory above which tiered segments leave Redis early; 0 means never
	// InlineBytes is the memory of a shard up to which brokers store batches of shared topics in it.
	InlineBytes int64
}

// Dependencies are the storage worker's collaborators.
type Dependencies struct {
	Topics       Topics
	Redis        Redis
	Leases       Leases
	Dictionaries Dictionaries
	Observer     Observer
	Log          *slog.Logger

	// The remaining fields may be nil.

	Compactor   Compactor
	TableList   TopicTables
	Maintainer  Maintainer
	Provisioner Provisioner
	Statuses    StatusObserver
	// Copier copies the sealed segments of topics with remote.storage.enable=true. It is nil without a remote tier.
	Copier *copying.Copier
	// Activity lets ticks skip idle partitions. Without it every tick reads all partitions.
	Activity Activity
	// CopyRequests names the topics to copy ahead of their target lag. It may be nil.
	CopyRequests *activity.CopyRequests
	// Gone reports whether another worker's process is provably dead, so that its lease need not be waited for.
	Gone func(owner string) bool
	// Absent reports whether another worker belongs to a broker whose heartbeats have stopped.
	Absent func(owner string) bool
	// Ticked is called after each tick over all partitions, with the highest fencing number held. It must not block.
	Ticked func(fence int64)
}
