package dispatch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// The errors of share sessions. Package api maps each to its Kafka error code.
var (
	ErrSessionNotFound = errors.New("the share session was not found")
	ErrSessionEpoch    = errors.New("the share session epoch is invalid")
	ErrSessionLimit    = errors.New("the limit of share sessions is reached")
)

// Session epochs with a special meaning.
const (
	OpenEpoch  int32 = 0
	CloseEpoch int32 = -1
)

// maxSessionPartitions bounds the partitions of all sessions together.
const maxSessionPartitions = 1_000_000

type memberKey struct{ group, id string }

// session is a member's share session with this broker. It ends with the connection that opened it.
type session struct {
	member  memberKey
	ended   chan struct{}
	unwatch func() bool // stops watching the connection

	// These are guarded by sessions.mu.
	epoch      int32 // of the next request
	partitions []Key
	held       map[Key]bool // partitions in which the member may have acquired records, even forgotten ones
	fetches    int
}

func (s *session) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// sessions is the open share sessions.
type sessions struct {
	limit    int
	report   func(open int)
	draining atomic.Bool

	mu         sync.Mutex
	byMember   map[memberKey]*session
	partitions int
}

// open starts a session, which inherits the locks of the one that it replaces. lost is called if connection ends first.
func (all *sessions) open(connection context.Context, member memberKey, lost func(*session)) (*session, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := &session{member: member, ended: make(chan struct{}), epoch: 1, held: map[Key]bool{}}
	if old := all.byMember[member]; old != nil {
		s.held = old.held
		all.removeLocked(old)
	}
	if len(all.byMember) >= all.limit {
		return nil, fmt.Errorf("%w: group.share.max.share.sessions is %d", ErrSessionLimit, all.limit)
	}
	s.unwatch = context.AfterFunc(connection, func() { lost(s) })
	all.byMember[member] = s
	all.report(len(all.byMember))
	return s, nil
}

// advance checks the epoch of a request in an open session, and expects the next one.
func (all *sessions) advance(member memberKey, epoch int32) (*session, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	switch s := all.byMember[member]; {
	case s == nil:
		return nil, ErrSessionNotFound
	case epoch == CloseEpoch:
		return s, nil
	case epoch != s.epoch:
		return nil, fmt.Errorf("%w: got %d, want %d", ErrSessionEpoch, epoch, s.epoch)
	default:
		s.epoch = s.epoch%math.MaxInt32 + 1
		return s, nil
	}
}

// update adds and then forgets partitions. It returns those that are new, and all of them in the order for this fetch,
// which rotates so that each gets its turn. The session must be closed after an error.
func (all *sessions) update(s *session, add, forget []Key) (added, partitions []Key, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.hasEnded() {
		return nil, nil, ErrSessionNotFound
	}
	next := s.partitions
	if len(add) > 0 {
		added = without(add, next)
		next = without(append(slices.Clip(next), added...), forget)
	} else if len(forget) > 0 {
		next = without(next, forget)
	}
	total := all.partitions + len(next) - len(s.partitions)
	if total > maxSessionPartitions {
		return nil, nil, fmt.Errorf("%w: they would have more than %d partitions", ErrSessionLimit, maxSessionPartitions)
	}
	all.partitions, s.partitions = total, next
	first := s.fetches % max(len(next), 1)
	s.fetches++
	return added, slices.Concat(next[first:], next[:first]), nil
}

// without returns a new list of the keys that are not in drop.
func without(keys, drop []Key) []Key {
	dropped := make(map[Key]bool, len(drop))
	for _, key := range drop {
		dropped[key] = true
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key Key) bool { return dropped[key] })
}

// hold records that the member is about to acquire records of a partition.
func (all *sessions) hold(s *session, key Key) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s.held[key] = true
}

// close ends a session, unless it has ended already, and returns the partitions in which to release its records.
func (all *sessions) close(s *session) []Key {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.hasEnded() {
		return nil
	}
	all.removeLocked(s)
	all.report(len(all.byMember))
	return slices.Collect(maps.Keys(s.held))
}

func (all *sessions) removeLocked(s *session) {
	s.unwatch()
	close(s.ended)
	delete(all.byMember, s.member)
	all.partitions -= len(s.partitions)
}
