package lookup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/stored"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// maxSearches bounds the searches of partitions in all look-ups, each of which holds some pages of a data file.
	maxSearches = 32
	// A look-up that cannot succeed yet is repeated after a pause that doubles from firstPause to longestPause.
	firstPause   = time.Millisecond
	longestPause = 250 * time.Millisecond
)

// Settings configure a Finder.
type Settings struct {
	MemoryBytes    int64 // for the indexes of all topics
	MaxValueBytes  int   // of a value after decompression
	MaxResultBytes int   // of the records that one look-up returns, unless it is only one
}

// Topics is the cluster's topics; metadata.Topics implements it.
type Topics interface {
	Topic(ctx context.Context, name string) (*metadata.Topic, error)
	// RefreshTopics makes Topic include every change from before the call.
	RefreshTopics(ctx context.Context) error
}

// Registry maps topics to their tables; metadata.TableRegistry implements it.
type Registry interface {
	// FindTable includes every change from before the call.
	FindTable(ctx context.Context, topicID uuid.UUID) (metadata.Table, bool, error)
}

// Redis holds the records; redisstream.Store implements it.
type Redis interface {
	stored.Log
	stored.DictionaryReader
	IdentityOf(stream string) redisio.Identity
}

// Replicas is implemented by redisio.Replicas.
type Replicas interface {
	replicas.Confirmer
	// ConfirmMajority fails if the primary of a key may have been replaced.
	ConfirmMajority(ctx context.Context, key string) error
}

// Observer receives metrics. Its methods must not block.
type Observer interface {
	// KeysLookedUp counts the keys of one look-up. All of them have failed if it returned an error.
	KeysLookedUp(found, absent, failed int, took time.Duration)
	// KeysScanned counts a scan of a data file or of some uncopied records that the index had no room for.
	KeysScanned()
	KeyIndexResized(bytes int64)
}

// Dependencies holds the components that a Finder uses. All must be safe for concurrent use.
type Dependencies struct {
	Namespace    string
	Topics       Topics
	Redis        Redis
	Replicas     Replicas             // may be nil
	Dictionaries *dictionary.Registry // may be nil: values with dictionaries are then unreadable
	// Committing returns the producers whose commits are decided, and may still lack markers.
	Committing func(context.Context) (map[int64]bool, error)
	// LogsWhole reports whether the leaders have restored all that a new Redis server lacked, as far as they can.
	LogsWhole func(context.Context) bool
	Observer  Observer

	// The other fields are nil without a remote tier.
	Tier     *remote.Tier
	Registry Registry
	Batches  l0ref.Source
	// Held reports whether Redis may have an outdated state of a topic, which is about to be restored.
	Held func(topic string) bool
	// RequestCopy asks the topic's storage worker to copy all its records now.
	RequestCopy func(context.Context, *metadata.Topic) error
}

// Finder serves the look-ups of one process. It is safe for concurrent use.
type Finder struct {
	Dependencies
	settings     Settings
	chunkRecords int
	now          func() time.Time
	memory       *memory
	searches     *semaphore.Weighted
	builders     *semaphore.Weighted

	ctx     context.Context // of the refreshes, which outlast the look-ups that start them
	stop    context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	gates map[string]*gate // by topic name
}

// New returns a finder with an empty index. The caller must call Run.
func New(s Settings, d Dependencies) *Finder {
	f := &Finder{
		Dependencies: d, settings: s, chunkRecords: chunkRecords, now: time.Now, memory: &memory{limit: s.MemoryBytes},
		searches: semaphore.NewWeighted(maxSearches), builders: semaphore.NewWeighted(maxBuilders),
		gates: map[string]*gate{},
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	return f
}

// Record is the latest record of a key.
type Record struct {
	record.Record
	Partition int32
	AppendMs  int64
	// Deletes means that the record is a tombstone, or a change event that the topic's table takes for one.
	Deletes bool
	// OtherPartitions lists those in which the key has an older record that does not delete it.
	OtherPartitions []int32
}

// After reports whether r was appended later than another record, which may be nil.
func (r *Record) After(other *Record) bool { return other == nil || r.arrival().After(other.arrival()) }

func (r *Record) arrival() keyindex.Arrival {
	return keyindex.Arrival{Partition: r.Partition, Offset: r.Offset, AppendMs: r.AppendMs, Timestamp: r.Timestamp}
}

// Find returns the latest committed record of each key, or nil for a key that has none. The caller must not modify them.
// While the log is changing hands, Find waits until ctx ends and then returns that cause.
//
// Errors: metadata.ErrUnknownTopic, ErrNotCompacted, ErrTooLarge. Any other means that the records cannot be read now.
func (f *Finder) Find(ctx context.Context, topic string, keys [][]byte) ([]*Record, error) {
	began := f.now()
	records, err := f.find(ctx, topic, keys)
	if err != nil {
		f.Observer.KeysLookedUp(0, 0, len(keys), f.now().Sub(began))
		return nil, fmt.Errorf("look up keys in topic %s: %w", topic, err)
	}

	found := 0
	for _, r := range records {
		if r != nil && !r.Deletes {
			found++
		}
	}
	f.Observer.KeysLookedUp(found, len(keys)-found, 0, f.now().Sub(began))
	return records, nil
}

func (f *Finder) find(ctx context.Context, topic string, keys [][]byte) ([]*Record, error) {
	var first *view
	var cause error
	backoff := wait.Backoff{First: firstPause, Max: longestPause}
	for {
		var records []*Record
		current, err := f.awaitView(ctx, topic)
		if err == nil {
			if first == nil {
				first = current
			}
			records, err = f.search(ctx, current, first, keys)
		}

		switch {
		case err == nil:
			return records, nil
		case cause != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()):
			return nil, cause
		case !mayPass(err):
			return nil, err
		}

		cause = err
		if !backoff.Sleep(ctx) {
			return nil, cause
		}
	}
}
