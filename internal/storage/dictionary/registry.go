// Package dictionary manages the zstd dictionaries of topics. It samples produced values, trains in the background,
// publishes dictionaries that improve compression, polls for those of other brokers, and loads the ones that old
// records need.
//
// An id identifies one blob only within one topic incarnation and one Redis server. A failover may lose the newest
// dictionary and reuse its id, so everything that a broker caches is tied to the identity of the Redis it came from.
package dictionary

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Store keeps dictionaries in the Redis that holds the messages. It is safe for concurrent use.
type Store interface {
	// Identity identifies the Redis server that was reached last.
	Identity() redisio.Identity
	// NewestDictionaries returns the newest dictionary of each topic, in the order of keys.
	NewestDictionaries(ctx context.Context, keys []Keys) ([]Newest, error)
	// LoadDictionary returns a dictionary's blob, or nil if there is none.
	LoadDictionary(ctx context.Context, keys Keys, id uint32) ([]byte, error)
	// PublishDictionary makes blob the newest dictionary. It returns false if the current newest id is not expected.
	PublishDictionary(ctx context.Context, keys Keys, expected, id uint32, blob []byte, ratio float64) (bool, error)
	// RemoveDictionaries removes the dictionaries of a deleted topic.
	RemoveDictionaries(ctx context.Context, keys Keys) error
}

// Observer counts trainings by their result: published, other (another broker was first), useless (values do not become
// much smaller), failed. It must not block.
type Observer interface{ DictionaryTrained(result string) }

// Settings bound what training costs.
type Settings struct {
	Namespace     string
	SampleRecords int           // values that a dictionary is trained on
	SampleBytes   int           // bytes of samples per topic; all topics together hold at most eight times as much
	MaxBytes      int           // size of a dictionary
	Retrain       time.Duration // minimum time between two trainings of a topic
	Poll          time.Duration // how often topics in use are checked for dictionaries of other brokers
	// ClockIDs derives ids from the time. In a Cluster, a failover can lose a topic's newest dictionary while
	// partitions on other shards keep using it, so counting would give its id to a different one.
	ClockIDs bool
}

// pollInterval is Settings.Poll outside tests.
const pollInterval = 5 * time.Second

// NewSettings returns the settings for a configuration.
func NewSettings(c *config.Config) Settings {
	return Settings{
		Namespace:     c.Namespace,
		SampleRecords: c.Storage.Compression.SampleRecords,
		SampleBytes:   8 << 20,
		MaxBytes:      32 << 10, // larger dictionaries are slower, and barely compress better
		Retrain:       c.Storage.Compression.Retrain,
		Poll:          pollInterval,
		ClockIDs:      c.Messages.Cluster,
	}
}

// Dependencies are a registry's collaborators.
type Dependencies struct {
	Store    Store
	Observer Observer
	Log      *slog.Logger
	Now      func() time.Time
	// Alive reports, from memory, whether this incarnation of a topic exists.
	Alive func(topic, topicID string) bool
}

// Registry holds the dictionaries of a broker's topics. It is safe for concurrent use.
type Registry struct {
	Settings
	Dependencies
	sampled atomic.Int64 // bytes of samples held, of all topics
	cache   *lru.Cache[cacheKey, *compress.Dictionary]

	mu     sync.RWMutex
	topics map[string]*Topic // by topic id

	wake  chan struct{} // requests a Refresh
	ready chan *Topic   // topics that have enough samples to train
}

// maxQueuedTrainings is how many topics may wait for training.
const maxQueuedTrainings = 64

// New returns a registry. It does not access the store before Run.
func New(s Settings, d Dependencies) *Registry {
	cache, _ := lru.New[cacheKey, *compress.Dictionary](cacheSize) // fails only for a size below 1
	return &Registry{
		Settings: s, Dependencies: d, cache: cache, topics: map[string]*Topic{},
		wake: make(chan struct{}, 1), ready: make(chan *Topic, maxQueuedTrainings),
	}
}

// Run polls for dictionaries and trains new ones until ctx ends. Training takes seconds, so it has its own goroutine.
func (r *Registry) Run(ctx context.Context) {
	var training sync.WaitGroup
	training.Go(func() { r.train(ctx) })
	defer training.Wait()
	ticker := time.NewTicker(r.Poll)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-ticker.C:
		}
		if err := r.Refresh(ctx); err != nil && ctx.Err() == nil {
			r.Log.Warn("cannot check for new dictionaries: compressing with the known ones", "error", err)
		}
	}
}

// Topic returns the dictionaries of one topic incarnation.
func (r *Registry) Topic(name, topicID string) *Topic {
	r.mu.RLock()
	t := r.topics[topicID]
	r.mu.RUnlock()
	if t != nil {
		return t
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t = r.topics[topicID]
	if t == nil {
		t = &Topic{registry: r, name: name, id: topicID, keys: NewKeys(r.Namespace, name, topicID)}
		r.topics[topicID] = t
	}
	return t
}

// maxIdleRefreshes is for how many refreshes an unused topic stays in the registry.
const maxIdleRefreshes = 60

// inUse evicts the topics that have been idle for too long, and returns the others. An idle topic is refreshed too, or
// its next batch would bring back a dictionary that an erasure has removed.
func (r *Registry) inUse() []*Topic {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []*Topic
	for id, t := range r.topics {
		if t.used.Swap(false) {
			t.unused = 0
		} else {
			t.unused++
		}
		if t.unused > maxIdleRefreshes {
			delete(r.topics, id)
			t.dropSamples()
		} else if t.unused == 0 || t.current.Load() != nil {
			list = append(list, t)
		}
	}
	return list
}

// refreshBatchSize is how many topics one request covers.
const refreshBatchSize = 500

// Refresh loads the newest published dictionary of each topic in use.
func (r *Registry) Refresh(ctx context.Context) error {
	list := r.inUse()
	var problems []error
	for len(list) > 0 {
		page := list[:min(len(list), refreshBatchSize)]
		list = list[len(page):]
		keys := make([]Keys, len(page))
		for i, t := range page {
			keys[i] = t.keys
		}
		identity := r.Store.Identity()
		newest, err := r.Store.NewestDictionaries(ctx, keys)
		if err != nil {
			return err
		}
		for i, t := range page {
			if err := t.update(ctx, identity, newest[i]); err != nil {
				problems = append(problems, fmt.Errorf("topic %s: %w", t.name, err))
			}
		}
	}
	return errors.Join(problems...)
}

// Remove removes all dictionaries of a deleted topic. It is idempotent.
func (r *Registry) Remove(ctx context.Context, name, topicID string) error {
	r.mu.Lock()
	t := r.topics[topicID]
	delete(r.topics, topicID)
	r.mu.Unlock()
	if t != nil {
		t.dropSamples()
	}
	return r.Store.RemoveDictionaries(ctx, NewKeys(r.Namespace, name, topicID))
}

// scheduleRefresh makes Run refresh soon. It does not block.
func (r *Registry) scheduleRefresh() {
	wait.Notify(r.wake)
}
