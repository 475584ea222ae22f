// Package copying copies sealed segments to their topics' Iceberg tables, exactly once even across crashes. If Redis
// loses the end of a log and its offsets are reused, it truncates the table to match.
package copying

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Tables provides the tables of the remote tier. It is safe for concurrent use.
type Tables interface {
	// Table returns the table of a topic incarnation. The table may not exist in the object store yet.
	Table(ctx context.Context, t *metadata.Topic) (*Table, error)
}

// LocalTier is the Redis that holds the records; redisstream.Store implements it. It is safe for concurrent use.
type LocalTier interface {
	stored.Log
	stored.DictionaryReader
	RaiseTiered(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, end int64) (int64, error)
	LowerTiered(ctx context.Context, keys redisstream.Keys, c redisstream.Claim, end int64) (int64, error)
	MarkCompactedTier(ctx context.Context, keys redisstream.Keys, c redisstream.Claim) error
	MemoryUsage(ctx context.Context, streams []string, nodes int) ([]int64, error)
	IdentityOf(stream string) redisio.Identity
}

// Settings configures a Copier.
type Settings struct {
	RowGroupBytes   int64 // before encoding; each partition being copied holds one row group in memory
	TargetFileBytes int64 // approximate size of a data file
	KeyBloom        bool  // whether data files have a bloom filter of the keys
	Threads         int   // partitions copied concurrently
	// MemoryBytes limits the memory of all copies together, but one copy may always run. 0 means no limit.
	MemoryBytes int64
	// MaxBytesPerSecond limits the upload rate of all copies and merges together. 0 means no limit.
	MaxBytesPerSecond int64
	MaxValueBytes     int // of a value after decompression
	JSON              typedcolumns.Limits
	// SpillBytes limits the L0 data of one round, which always includes at least one object. The data is kept in
	// SpillDir, or in the system's temporary directory if SpillDir is empty.
	SpillBytes int64
	SpillDir   string
}

// topicsPerThread reflects that a small topic spends most of its round on requests for metadata, without a thread.
const topicsPerThread = 4

// Topics returns how many topics may run a round concurrently.
func (s Settings) Topics() int { return topicsPerThread*max(0, s.Threads-1) + 1 }

// Observer receives the copier's metrics. Its methods must not block.
type Observer interface {
	// FileCopied reports how long it took to read, encode and upload a data file, and the error if that failed.
	FileCopied(took time.Duration, err error)
	// SegmentsCopied counts the sealed segments whose last record a commit added, and the bytes of its data files.
	SegmentsCopied(segments int, bytes int64)
	// TableTruncated reports that a partition was truncated in its table, by a number of offsets.
	TableTruncated(offsets int64)
	// ValuesUnfit counts committed values that no typed column holds.
	ValuesUnfit(topic string, n int64)
	// CopyFailed counts a failure that will be retried. operation is table, copy, decode or commit.
	CopyFailed(operation string)
	// CopyLag reports, by topic, the number of sealed segments that are not yet in the table, and the time since the
	// last append to the oldest of them.
	CopyLag(segments map[string]int64, oldest map[string]time.Duration)
	// CopyLagOffsets reports, by topic, the number of offsets between the table's ends and the log ends.
	CopyLagOffsets(offsets map[string]int64)
}

// Dependencies holds the components that a Copier uses.
type Dependencies struct {
	Redis    LocalTier
	Tables   Tables
	Objects  *l0.Objects     // needed only for references
	Settings func() Settings // returns the current settings
	Observer Observer
	Events   lifecycle.Events // may be nil
	Log      *slog.Logger
	Schemas  schema.Source // decodes records that name a schema; if it is nil, their copy waits
	// Keys finds the rows that new records of compacted topics supersede. If it is nil, no keys are cached.
	Keys *keyindex.Index
	// Dictionaries decode values of topics with zstd dictionaries. It may be nil: such values are then unreadable.
	Dictionaries *dictionary.Registry
	// Replicas confirms before a commit that Redis's replicas have the records, because a table must not hold records
	// that a failover could lose. It may be nil.
	Replicas replicas.Confirmer
	// Sync puts what Redis has on disk, for the same reason: after a power failure, the table would keep its part of a
	// transaction that Redis aborts. It may be nil.
	Sync    func(context.Context) error
	Version string          // korvet's version, recorded in data files
	Turns   *datafile.Turns // limits concurrent encoding; nil means no limit
	Sharing *Sharing        // nil: every round is copied by its owner alone
}

// Copier copies sealed segments to their topics' tables. Its in-memory state only saves requests, so any process can
// take over.
type Copier struct {
	Dependencies
	now     func() time.Time
	sleep   func(ctx context.Context, d time.Duration) bool
	random  func() string
	limiter byteLimiter
	slots   slots
	crew    *crew // nil without Sharing

	mu   sync.Mutex
	ends map[uuid.UUID]map[int32]int64 // each table's end offsets, as last read
	// compared holds the partitions whose table matched their log, with the Redis instance that held the log.
	compared map[partition.Ref]comparison
	stuck    map[partition.Ref]bool // partitions whose last copy failed
	held     map[uuid.UUID]bool     // see TakeHeld
	failures map[uuid.UUID]string   // the last logged failure of each topic
	sparseAt time.Time              // when a Job's Sparse was last called
}

// New returns a Copier.
func New(d Dependencies) *Copier {
	c := &Copier{
		Dependencies: d, now: time.Now, sleep: wait.Sleep, random: randomName,
		ends: map[uuid.UUID]map[int32]int64{}, failures: map[uuid.UUID]string{}, held: map[uuid.UUID]bool{},
		compared: map[partition.Ref]comparison{}, stuck: map[partition.Ref]bool{},
	}
	if c.Keys == nil {
		c.Keys = keyindex.New(0)
	}
	if d.Sharing != nil {
		c.crew = newCrew(d.Sharing, d.Log, c.now)
	}
	c.slots.freed = make(chan struct{})
	return c
}

// Job describes a topic whose sealed segments are to be copied, as of one tick.
type Job struct {
	Topic   *metadata.Topic
	Targets []tick.Target // its existing partitions
	// Shared is set if the logs may hold references, which only CopyShared copies.
	Shared bool
	// Urgent is set under memory pressure, and overrides remote.copy.lag.ms and remote.copy.lag.bytes.
	Urgent bool
	// Verified is called when more segments may be dropped from Redis. It must not block, and may be nil.
	Verified func()
	// NeedsRewrite is called when the table's files should not wait for a tick: a compacted table has many dead rows, or a
	// column awaits its backfill. It must not block, and may be nil.
	NeedsRewrite func()
	// Changed is called after a write to a partition's registry. It must not block, and may be nil.
	Changed func(partition.Ref)
}

func (j *Job) changed(t *tick.Target) {
	if j.Changed != nil {
		j.Changed(t.Ref)
	}
}

func (j *Job) needsRewrite() {
	if j.NeedsRewrite != nil {
		j.NeedsRewrite()
	}
}

// fence returns the fencing token of the lease under which the job was created.
func (j *Job) fence() int64 { return j.Targets[0].Fence }
