package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/keyroute"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/keyhash"
	"github.com/korvet-io/korvet/internal/util/lru"
)

const (
	topicStatesBytes = 8 << 20
	// maxIdleProducers are kept for each topic. Reusing them keeps the number of producers small, of which every
	// partition stores the state.
	maxIdleProducers = 64

	// sampleTimeout bounds the reading of a compacted topic's keys, and sampleMaxAge the use of its result.
	sampleTimeout = 2 * time.Second
	sampleMaxAge  = time.Minute
)

var errMayNotRead = errors.New("the user may not read the keys of this compacted topic")

// topicStates holds what the requests to recently used topics share.
type topicStates struct {
	mu    sync.Mutex
	cache *lru.Cache[topicKey, *topicState]
}

// topicKey changes when a topic is created again or gets more partitions.
type topicKey struct {
	id         [16]byte
	partitions int32
}

type topicState struct {
	partitions int
	turn       atomic.Uint32 // selects the partition of the next request without keys
	idle       chan *producer
	leaders    atomic.Pointer[leaders] // nil after a failure

	sampling  sync.Mutex // is held while the keys are read, so that concurrent requests read them once
	hash      kgo.PartitionerHasher
	sampled   time.Time
	sampleErr error
}

type leaders struct {
	*kafkaadmin.Topic
	asked time.Time
}

func newTopicStates() *topicStates {
	size := func(s *topicState) int64 { return maxIdleProducers * int64(64+4*s.partitions) }
	options := lru.Options[*topicState]{MaxBytes: topicStatesBytes, Size: size, KeepNewest: true}
	return &topicStates{cache: lru.New[topicKey](options)}
}

func (s *topicStates) of(t *metadata.Topic) *topicState {
	s.mu.Lock()
	defer s.mu.Unlock()

	key := topicKey{t.ID, t.Partitions}
	state, found := s.cache.Get(key)
	if !found {
		state = &topicState{partitions: int(t.Partitions), idle: make(chan *producer, maxIdleProducers)}
		state.turn.Store(rand.Uint32N(uint32(t.Partitions)))
		s.cache.Add(key, state)
	}
	return state
}

// placer returns the function that gives each record of a request its partition. Records without keys all get the
// same one, so they keep their order.
func (s *topicState) placer(ctx context.Context, r Request, now time.Time, warn func(kind, text string)) func([]byte) int {
	if len(r.KeyFields) == 0 || s.partitions == 1 {
		partition := int(s.turn.Add(1) % uint32(s.partitions))
		return func([]byte) int { return partition }
	}

	hash := kgo.PartitionerHasher(keyhash.Java)
	if r.Topic.Config.Compact {
		if sampled, err := s.sampledHash(ctx, r, now); err == nil {
			hash = sampled
		} else {
			warn("partitioner", fmt.Sprintf("%v, so the keys are placed as by Java's producer; for consumers and the "+
				"copied table, a record does not replace its key in another partition", err))
		}
	}
	return func(key []byte) int { return hash(key, s.partitions) }
}

// sampledHash returns the hash that the topic's other producers use. If the user may not read the keys, or reading them
// fails, it returns the last hash that any request has found.
func (s *topicState) sampledHash(ctx context.Context, r Request, now time.Time) (kgo.PartitionerHasher, error) {
	s.sampling.Lock()
	defer s.sampling.Unlock()

	if r.MayRead && now.Sub(s.sampled) >= sampleMaxAge {
		var hash kgo.PartitionerHasher
		hash, s.sampleErr = sampleHash(ctx, r)
		s.sampled = now
		if hash != nil {
			s.hash = hash
		}
	}

	if s.hash == nil {
		return nil, cmp.Or(s.sampleErr, errMayNotRead)
	}
	return s.hash, nil
}

func sampleHash(ctx context.Context, r Request) (kgo.PartitionerHasher, error) {
	client, err := r.Cluster.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()

	// Other requests use the result, so it must not depend on whether this one's client stays connected.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sampleTimeout)
	defer cancel()
	return keyroute.SampleHash(ctx, client, r.Topic.Name, int(r.Topic.Partitions))
}
