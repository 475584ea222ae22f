package partition

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/batchcache"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// LocalStore is the local tier, as a partition needs it. It is safe for concurrent use, and its reads respect ctx.
type LocalStore interface {
	// Acquire calls done exactly once, possibly later, with the connection for appends to stream.
	Acquire(stream string, done func(redisio.Conn, error))
	// IdentityOf identifies the primary that holds a stream. When it changes, the partition's state in memory is
	// invalid.
	IdentityOf(stream string) redisio.Identity
	// Identity identifies all primaries together. Cached dictionaries are valid for one such identity.
	Identity() redisio.Identity
	ClockOf(stream string) *redisio.Clock
	// RoundTripOf returns how far away the primary that holds a stream is, or 0 if that is unknown.
	RoundTripOf(stream string) time.Duration
	Leaders(ctx context.Context, keys []redisstream.Keys) ([]redisstream.Leader, error)
	AssignEpochs(ctx context.Context, requests []redisstream.EpochRequest) ([]int32, error)
	LogRanges(ctx context.Context, keys []redisstream.Keys) ([]redisstream.LogRange, error)
	ReadStatus(ctx context.Context, keys redisstream.Keys) (redisstream.PartitionStatus, error)
	redisstream.PageReader
	Seek(ctx context.Context, stream string, offset int64) (redisstream.ID, bool, error)
	Aborts(ctx context.Context, keys redisstream.Keys, from, end int64) (list []Abort, covered int64, err error)
	Trim(ctx context.Context, keys redisstream.Keys, topicID string, logStart int64) (int64, error)
	Delete(ctx context.Context, keys redisstream.Keys, topicID string) error
	ReadBoundaries(ctx context.Context, keys redisstream.Keys, topicID string) (redisstream.Boundaries, error)
	Size(ctx context.Context, streams []string) (int64, error)
	// PartitionDictionary reads a zstd dictionary from the partition's own copy. It returns nil if there is none.
	PartitionDictionary(ctx context.Context, keys redisstream.Keys, id uint32) ([]byte, error)
	groupMirror
}

// Replicator tracks the progress of Redis's replicas. It is safe for concurrent use and does not block.
type Replicator interface {
	// Awaited reports whether appends to a stream need a confirmation. That may change at any time.
	Awaited(stream string) bool
	// Admit fails if a primary had too few replicas in sync for this min.insync.replicas when last checked.
	Admit(id redisio.Identity, minInSync int) error
	// Confirm calls done exactly once. A nil error means that all replicas that are in sync, and enough for this
	// min.insync.replicas, have every write that the primary with this identity accepted before the call.
	Confirm(id redisio.Identity, minInSync int, done func(error))
}

// Settings are the broker settings that apply to its partitions.
type Settings struct {
	Namespace       string
	Owner           string        // broker id / boot id
	Lease           time.Duration // length of the lease that a fence grants and each append renews
	ProduceTimeout  time.Duration // bounds the wait for an append; if 0, only the client's timeout applies
	RequestTimeout  time.Duration // a connection is closed if a request to Redis has no reply for this long
	TailCacheBytes  int64         // of the batch cache, for all partitions together, unless more is lent
	TakeoverWait    time.Duration // how long a read waits for a takeover, where replicas must confirm the log
	ProducerExpiry  time.Duration // an idempotent producer's state expires after this idle time
	MaxProducers    int           // maximum of idempotent producers tracked per partition
	ReadReplyBytes  int           // target size of Redis's replies to reads
	ReadAhead       int           // slots for fetch responses that are read ahead, for all partitions together
	ReadAheadTTL    time.Duration // such a response is dropped if it is not fetched within this time
	MaxGroupRecords int           // records per MULTI; a producer's batch is never split
	MaxGroupBytes   int
	MaxValueBytes   int           // a stored value that decompresses to more than this counts as corrupt
	RemoteMaxWait   time.Duration // how long a read waits for the remote tier
	RemoteEndWait   time.Duration // how long one takeover attempt waits for the remote tier's end offset
	RemoteRetry     time.Duration // pause before the next attempt, if Redis lost the log and that wait failed
	RemoteSearch    time.Duration // bounds a timestamp search in the remote tier, unless the caller sets a deadline
}

// NewSettings returns the settings for a configuration. The caller adds Owner.
func NewSettings(c *config.Config) Settings {
	return Settings{
		Namespace:       c.Namespace,
		Lease:           c.Broker.LeaseDuration,
		ProduceTimeout:  c.Broker.ProduceTimeout,
		RequestTimeout:  min(c.Messages.Timeout, 5*time.Second),
		TailCacheBytes:  int64(c.Broker.TailCacheBytes),
		TakeoverWait:    500 * time.Millisecond,
		ProducerExpiry:  c.Broker.ProducerIDExpiration,
		MaxProducers:    10_000,
		ReadReplyBytes:  1 << 20,
		ReadAhead:       int(c.Memory.ReadAhead / config.ReadAheadSlot),
		ReadAheadTTL:    5 * time.Second,
		MaxGroupRecords: 1000,
		MaxGroupBytes:   1 << 20,
		MaxValueBytes:   c.MaxValueBytes(),
		RemoteMaxWait:   c.Storage.Remote.FetchMaxWait,
		RemoteEndWait:   c.Storage.Remote.EndWait,
		RemoteRetry:     time.Second,
		RemoteSearch:    c.Storage.Remote.ListTimeout,
	}
}

// env holds the settings and dependencies that a broker's partitions share. See Dependencies for their contracts.
type env struct {
	Settings
	localStore   LocalStore
	replicas     Replicator
	remote       Remote // nil without a remote tier
	notRewound   func(stream string) bool
	l0           L0
	topics       Topics
	cluster      Cluster
	observer     Observer
	dictionaries *dictionary.Registry
	log          *slog.Logger
	cache        *batchcache.Cache
	tailRefresh  tailRefreshPolicy
	takeovers    takeoverLimit
	usedEpochs   *usedEpochs

	now          func() time.Duration // monotonic
	redisTime    uint64               // overrides Redis's time unless 0
	token        func() string        // returns a unique random fence token
	expiryMs     atomic.Int64         // ProducerExpiry, which may change
	remoteWait   atomic.Int64         // RemoteMaxWait and RemoteSearch, which may change
	remoteSearch atomic.Int64
	schedule     func(*Partition) // requests ticks for a partition that is waiting for something
}
