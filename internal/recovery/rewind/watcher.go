// Package rewind has a process compare Redis with the object store whenever it meets another Redis server, which may be
// older. Until then it holds back whatever could reuse the offsets of copied records, or delete them. See
// docs/adr/redis-loss.md.
package rewind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/recovery"
	"github.com/korvet-io/korvet/internal/wait"
)

const (
	// pollInterval is how often the servers' identities, which are in memory, are compared.
	pollInterval = 100 * time.Millisecond
	// holdPoll is how often a caller that is held back checks again.
	holdPoll   = 10 * time.Millisecond
	retryPause = time.Second
	// attemptTimeout bounds an attempt, and so how long a store that stops responding midway holds everything back.
	attemptTimeout = time.Minute
	// holdingAttempts is how many attempts hold everything back, as long as the store answers. A second one is needed
	// when processes restore the same topic at once.
	holdingAttempts = 2
)

// Servers identifies the primaries that a process is connected to.
type Servers struct{ Metadata, Messages string }

// Dependencies are what a Watcher uses.
type Dependencies struct {
	// Servers must not block.
	Servers func() Servers
	// Ping makes Servers current.
	Ping func(ctx context.Context) error
	// CatchUp and RemoveDeletedLogs are those of recovery.CatchUp.
	CatchUp           func(ctx context.Context, answered func()) (recovery.Outcome, error)
	RemoveDeletedLogs func(ctx context.Context) error
	// Topics and Tables return the process's caches.
	Topics func() []*metadata.Topic
	Tables func() []metadata.Table
	// ConfirmedTopics is metadata.Confirmed.Topics.
	ConfirmedTopics func() []*metadata.Topic
	// Wait is how long a store that does not answer holds everything back.
	Wait time.Duration
	Log  *slog.Logger
}

// Watcher is safe for concurrent use.
type Watcher struct {
	d    Dependencies
	wake chan struct{} // capacity 1

	mu        sync.Mutex
	round     *round
	compared  string // Servers.Metadata of the last round that needs no further attempt
	before    cache  // as last seen on that server
	restoring bool   // the store has answered the attempt that is running, which may be an earlier round's
	stopped   bool
}

// round is the comparison of one set of servers with the store. It is guarded by Watcher.mu.
type round struct {
	servers   Servers
	began     time.Time
	answered  bool // the store answered the last attempt, so the next one is worth waiting for
	released  bool // only single topics are still held back
	compared  bool // see recovery.Outcome
	done      bool
	attempts  int
	failure   error
	unsettled map[string]bool
}

// cache is the topics and tables that a process knows, each sorted by name.
type cache struct {
	topics []*metadata.Topic
	tables []metadata.Table
}

// New returns a watcher, which holds everything back until Run has compared Redis with the store.
func New(d Dependencies) *Watcher { return &Watcher{d: d, wake: make(chan struct{}, 1)} }

// currentLocked returns the round for the servers that are in use now.
func (w *Watcher) currentLocked() *round {
	servers := w.d.Servers()
	if w.round != nil && w.round.servers == servers {
		return w.round
	}
	next := &round{servers: servers, began: time.Now(), unsettled: map[string]bool{}}
	if w.round != nil {
		maps.Copy(next.unsettled, w.round.unsettled)
	}
	w.round = next
	w.signal()
	return next
}

func (w *Watcher) signal() {
	wait.Notify(w.wake)
}

// Recheck has Redis compared with the store again, although its server has not changed.
func (w *Watcher) Recheck() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.compared = ""
	w.currentLocked().done = false
	w.signal()
}

func (w *Watcher) holdsAllLocked(r *round) bool {
	return !w.stopped && !r.released && (w.restoring || r.answered || time.Since(r.began) < w.d.Wait)
}

// Holding reports whether everything is held back.
func (w *Watcher) Holding() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.holdsAllLocked(w.currentLocked())
}

// Held reports whether a topic must not be used or changed yet. It does not block.
func (w *Watcher) Held(topic string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.currentLocked()
	if r.done {
		return false
	}
	if w.holdsAllLocked(r) || r.unsettled[metadata.TableName(topic)] {
		return true
	}
	return !r.compared && w.forgottenLocked(topic)
}

// forgottenLocked reports whether this process has seen a topic with a table, and Redis now has an earlier state of
// either.
func (w *Watcher) forgottenLocked(name string) bool {
	before := named(w.before.topics, name)
	if before == nil {
		return false
	}
	ofTopic := func(t metadata.Table) bool { return t.TopicID == before.ID }
	if !slices.ContainsFunc(w.before.tables, ofTopic) {
		return false
	}
	now := named(w.d.Topics(), name)
	if now != nil && now.ID.String() > before.ID.String() {
		return false
	}
	if now == nil || now.ID != before.ID || now.Version < before.Version {
		return true
	}
	return now.Version == before.Version && !slices.ContainsFunc(w.d.Tables(), ofTopic)
}

func named(topics []*metadata.Topic, name string) *metadata.Topic {
	i, found := slices.BinarySearchFunc(topics, name, func(t *metadata.Topic, name string) int {
		return strings.Compare(t.Name, name)
	})
	if !found {
		return nil
	}
	return topics[i]
}

// Compared reports whether the store has been read since Redis's server last changed.
func (w *Watcher) Compared() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.currentLocked().compared
}

// Unchecked returns an error for as long as everything would be held back if Wait had no end.
func (w *Watcher) Unchecked() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.currentLocked()
	switch {
	case r.released:
		return nil
	case r.failure != nil:
		return fmt.Errorf("%w: %w", errUnchecked, r.failure)
	}
	return errUnchecked
}

var errUnchecked = errors.New("redis has not been compared with the object store yet")

// Failure returns why the last attempt failed, or nil.
func (w *Watcher) Failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.currentLocked().failure
}

// Await returns when no more than single topics are held back. It returns metadata.ErrUnavailable if ctx ends first.
func (w *Watcher) Await(ctx context.Context) error {
	for w.Holding() {
		if !wait.Sleep(ctx, holdPoll) {
			return errHeld
		}
	}
	return nil
}

var errHeld = fmt.Errorf("%w: Redis may be older than the object store, and has not been compared with it yet",
	metadata.ErrUnavailable)

// AwaitTopic is Await, and also fails if the topic is still held back then.
func (w *Watcher) AwaitTopic(ctx context.Context, topic string) error {
	if err := w.Await(ctx); err != nil {
		return err
	}
	if w.Held(topic) {
		return errHeld
	}
	return nil
}

// All returns the confirmed topics that are not held back, for the storage worker. It blocks while all are.
func (w *Watcher) All() []*metadata.Topic {
	for {
		w.mu.Lock()
		r := w.currentLocked()
		done, holding := r.done, w.holdsAllLocked(r)
		w.mu.Unlock()
		if holding {
			time.Sleep(holdPoll)
			continue
		}
		topics := w.d.ConfirmedTopics()
		if !done {
			topics = slices.DeleteFunc(slices.Clone(topics), func(t *metadata.Topic) bool { return w.Held(t.Name) })
		}
		if w.d.Servers() == r.servers { // otherwise the topics may be those of the next server
			return topics
		}
	}
}

// Run compares each new server with the store, and retries until that succeeds. It returns when ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	defer w.stop()
	for ctx.Err() == nil {
		pause := pollInterval
		if r, due := w.due(); due && !w.attempt(ctx, r) {
			pause = retryPause
		}
		select {
		case <-ctx.Done():
		case <-w.wake:
		case <-time.After(pause):
		}
	}
}

func (w *Watcher) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
}

// due returns the current round, and whether it needs an attempt. Otherwise it remembers the process's caches.
func (w *Watcher) due() (*round, bool) {
	seen := cache{w.d.Topics(), w.d.Tables()} // first, so that they are not those of a later server
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.currentLocked()
	if r.compared || w.before.topics == nil {
		w.before = seen
	}
	return r, !r.done
}

// attempt reports whether it succeeded, or was overtaken by another change of servers.
func (w *Watcher) attempt(ctx context.Context, r *round) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	var outcome recovery.Outcome
	err := w.d.Ping(ctx)
	w.mu.Lock()
	overtaken := w.currentLocked() != r
	sameMetadata := w.compared == r.servers.Metadata
	w.mu.Unlock()
	switch {
	case overtaken:
		return true
	case err != nil:
	case sameMetadata:
		outcome.Compared = true
	default:
		outcome, err = w.d.CatchUp(ctx, func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.restoring = true
		})
	}
	w.record(r, outcome, err)
	if err == nil {
		err = w.d.RemoveDeletedLogs(ctx)
	}
	w.finish(ctx, r, err)
	return err == nil
}

// record releases what an attempt has settled.
func (w *Watcher) record(r *round, outcome recovery.Outcome, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if outcome.Compared || err == nil {
		clear(r.unsettled)
	}
	maps.Copy(r.unsettled, outcome.Unsettled)
	r.compared = r.compared || outcome.Compared
	if w.restoring {
		r.attempts++
	}
	r.answered = w.restoring
	w.restoring = false
	r.released = r.released || err == nil || r.attempts >= holdingAttempts
	current := w.currentLocked()
	if current != r && r.answered {
		current.began = time.Now() // it has not had its turn yet
	}
	if err == nil && current.servers.Metadata == r.servers.Metadata {
		w.compared = r.servers.Metadata
	}
}

func (w *Watcher) finish(ctx context.Context, r *round, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.done = err == nil
	switch {
	case err == nil && r.failure != nil:
		w.d.Log.Info("Redis has been compared with the object store")
		r.failure = nil
	case err == nil, errors.Is(ctx.Err(), context.Canceled), w.holdsAllLocked(r):
	default:
		if r.failure == nil {
			w.d.Log.Warn("cannot check whether Redis has forgotten what the object store knows: trying again",
				"error", err)
		}
		r.failure = err
	}
}
