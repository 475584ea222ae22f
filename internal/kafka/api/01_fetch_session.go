package api

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Special session epochs (KIP-227).
const (
	sessionEpochInitial = 0  // a full fetch that opens a session
	sessionEpochFinal   = -1 // a full fetch that closes the given session and opens none
)

// maxSessionPartitions bounds the partitions of all sessions together. Each takes about 150 bytes.
const maxSessionPartitions = 500_000

// topicPartition names a partition in requests: by topic name, or by topic id from Produce and Fetch v13 on.
type topicPartition struct {
	topic     string
	id        uuid.UUID
	partition int32
}

// sessionPartition holds a partition's fetch parameters and the offsets last sent to the client.
type sessionPartition struct {
	topicPartition
	params        fetchParams
	highWatermark int64 // as last sent; -1 initially and after an error
	logStart      int64
	lastStable    int64
	served        bool // it has records in the response being built
}

// fetchParams are the per-partition fields of a Fetch request.
type fetchParams struct {
	offset           int64
	maxBytes         int32
	leaderEpoch      int32 // the client's; -1: unknown
	lastFetchedEpoch int32 // -1: unknown
}

// fetchSession is the state that the broker keeps between the fetches of one client (KIP-227).
type fetchSession struct {
	id   int32
	byID bool // opened by Fetch v13 or later, with topic ids

	// Guarded by fetchSessions.mu.
	used   time.Time
	size   int // its share of fetchSessions.partitions
	closed bool

	mu         sync.Mutex // held while planning a fetch or building its response; lock before fetchSessions.mu
	epoch      int32      // expected in the next fetch
	partitions map[topicPartition]*sessionPartition
	order      []*sessionPartition // serving order; see rotate
}

// fetchSessions is a cache of sessions, bounded in sessions and in partitions.
type fetchSessions struct {
	max        int
	evictAfter time.Duration
	random     io.Reader

	mu         sync.Mutex
	lru        *simplelru.LRU[int32, *fetchSession]
	partitions int // of all sessions
}

func newFetchSessions(max int, evictAfter time.Duration, random io.Reader) *fetchSessions {
	// The LRU only tracks the order of use; open decides what to evict. NewLRU fails only for a size below 1.
	lru, _ := simplelru.NewLRU[int32, *fetchSession](math.MaxInt, nil)
	return &fetchSessions{max: max, evictAfter: evictAfter, random: random, lru: lru}
}

// open creates a session for the partitions. If the cache is full, it evicts sessions that have been idle for longer
// than evictAfter. If that is not enough it returns nil, and the client continues with full fetches.
func (s *fetchSessions) open(now time.Time, byID bool, partitions []*sessionPartition) *fetchSession {
	if len(partitions) == 0 || s.max == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.lru.Len() >= s.max || s.partitions+len(partitions) > maxSessionPartitions {
		_, oldest, ok := s.lru.GetOldest()
		if !ok || now.Sub(oldest.used) <= s.evictAfter {
			return nil
		}
		s.removeLocked(oldest)
	}
	id, err := s.newID()
	if err != nil {
		return nil
	}
	fs := &fetchSession{
		id: id, byID: byID, used: now, epoch: 1, order: partitions,
		partitions: make(map[topicPartition]*sessionPartition, len(partitions)),
	}
	for _, p := range partitions {
		fs.partitions[p.topicPartition] = p
	}
	s.lru.Add(id, fs)
	fs.size = len(fs.partitions)
	s.partitions += fs.size
	return fs
}

// newID returns a random unused session id. It is never 0, which the protocol uses for no session.
func (s *fetchSessions) newID() (int32, error) {
	for {
		var b [4]byte
		if _, err := io.ReadFull(s.random, b[:]); err != nil {
			return 0, fmt.Errorf("generate session id: %w", err)
		}
		id := int32(binary.BigEndian.Uint32(b[:]) >> 1)
		if id != 0 && !s.lru.Contains(id) {
			return id, nil
		}
	}
}

// resume finds the session of an incremental fetch, advances its epoch, and returns it locked.
func (s *fetchSessions) resume(now time.Time, id, epoch int32, byID bool) (*fetchSession, error) {
	s.mu.Lock()
	fs, ok := s.lru.Get(id)
	if ok {
		fs.used = now
	}
	s.mu.Unlock()
	if !ok {
		return nil, refuse(kerr.FetchSessionIDNotFound, "fetch session %d", id)
	}
	fs.mu.Lock()
	switch {
	case epoch != fs.epoch:
		defer fs.mu.Unlock()
		return nil, refuse(kerr.InvalidFetchSessionEpoch, "fetch session %d: epoch %d, expected %d",
			id, epoch, fs.epoch)
	case byID != fs.byID:
		defer fs.mu.Unlock()
		return nil, refuse(kerr.FetchSessionTopicIDError, "fetch session %d: topic names and topic ids in one session",
			id)
	}
	fs.epoch++
	if fs.epoch < 1 {
		fs.epoch = 1
	}
	return fs, nil
}

// resized records a session's new partition count. If the cache cannot hold that many, it closes the session and
// reports false.
func (s *fetchSessions) resized(fs *fetchSession, size int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if fs.closed {
		return true
	}
	s.partitions += size - fs.size
	fs.size = size
	if s.partitions <= maxSessionPartitions {
		return true
	}
	s.removeLocked(fs)
	return false
}

// close removes the session with this id, if there is one.
func (s *fetchSessions) close(id int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if fs, ok := s.lru.Peek(id); ok {
		s.removeLocked(fs)
	}
}

func (s *fetchSessions) removeLocked(fs *fetchSession) {
	fs.closed = true
	s.lru.Remove(fs.id)
	s.partitions -= fs.size
}
