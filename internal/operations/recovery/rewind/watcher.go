// Package rewind decides when a process must compare Redis with the object store, and what has to wait until it has.
//
// After a failover or a restart, Redis may be rewound: it lacks its latest writes. A process that trusted it could
// reuse the offsets of records that are already in a table, or delete records by an outdated retention. So whenever the
// process meets another Redis server, the Watcher begins a round. The round holds back partition takeovers, topic
// changes, the storage worker and the recovery file, while recovery.CatchUp restores what Redis has forgotten. round.go
// has the states of a round. See docs/adr/redis-loss.md.
//
// The hold is limited, so that a failing store does not stop the cluster. It ends if the store is silent for
// Dependencies.Wait, or after two failed attempts. Only the topics that are known to be outdated wait any longer. A
// process that starts while the store is down knows of none, so it waits for the store unless Redis has a Proof.
//
// Deadlines and pauses all come from package time, so testing/synctest replaces them with one clock in tests.
package rewind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// pollInterval is how often the servers' identities, which are in memory, are compared.
	pollInterval = 100 * time.Millisecond
	// holdPoll is how often a caller that is held back checks again.
	holdPoll   = 10 * time.Millisecond
	retryPause = time.Second
	// attemptTimeout bounds an attempt, and so how long a store that stops responding midway holds everything back.
	attemptTimeout = time.Minute
)

// Servers identifies the primaries that a process is connected to.
type Servers struct{ Metadata, Messages string }

// Dependencies are what a Watcher uses.
type Dependencies struct {
	// Servers must not block.
	Servers func() Servers
	// Ping makes Servers current.
	Ping func(ctx context.Context) error
	// Proven is Proof.Holds.
	Proven func(ctx context.Context) bool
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

	mu       sync.Mutex
	round    *round
	activity activity
	caughtUp string // Servers.Metadata of the last server that has caught up with the store
	// trusted means that the process has used a server that was compared or proven, so that its memory can reveal a
	// rewind.
	trusted bool
	before  cache // as last seen on a server that had been compared, or else at the start
}

// activity is what Run is doing. It is not part of a round's state, because an attempt can outlast its round.
type activity int

const (
	// watching means that no attempt is running, or that the store has not answered it yet.
	watching activity = iota
	// restoring lasts from the store's answer until the attempt's result is recorded. Then Run is watching again.
	restoring
	// stopped means that Run has returned. It is final.
	stopped
)

// cache is the topics and tables that a process knows, each sorted by name.
type cache struct {
	topics []*metadata.Topic
	tables []metadata.Table
}

// New returns a watcher, whose first round holds everything back like any other. The caller must call Run.
func New(d Dependencies) *Watcher { return &Watcher{d: d, wake: make(chan struct{}, 1)} }

// currentLocked returns the round for the servers that are in use now, and begins one if they have changed. Every query
// goes through it. If only Run looked for changes, callers could use a rewound server until Run's next poll.
func (w *Watcher) currentLocked() *round {
	servers := w.d.Servers()
	if w.round != nil && w.round.servers == servers {
		return w.round
	}

	w.round = newRound(servers, w.round, time.Now())
	wait.Notify(w.wake)
	return w.round
}

// Recheck has Redis compared with the store again, although its server has not changed. If an attempt is running and
// succeeds, no other follows, so callers repeat the call for as long as they find Redis behind the store.
func (w *Watcher) Recheck() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.caughtUp = ""
	r := w.currentLocked()
	if r.state == settled {
		r.state = released
	}
	wait.Notify(w.wake)
}

// holdsAllLocked reports whether a round holds everything back at this moment.
func (w *Watcher) holdsAllLocked(r *round) bool {
	switch {
	case w.activity == stopped:
		// No attempt will follow, so a caller that waited for one would block the shutdown.
		return false
	case r.state == awaitingStore:
		// The time limit is meant for a store that is down. Once the store has answered, an attempt may be writing to
		// Redis, even if it began in an earlier round, and callers must not act on half of what it restores.
		return w.activity == restoring || !w.trusted || time.Since(r.waitingSince) < w.d.Wait
	default:
		return r.state == retrying
	}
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
	if r.state == settled {
		return false
	}
	if w.holdsAllLocked(r) || r.found.Unsettled[metadata.TableName(topic)] {
		return true
	}

	// The wait has ended without a comparison if the store is down. The process's own memory is then the only evidence
	// of a rewind, and a topic that Redis has visibly forgotten keeps waiting.
	return !r.found.Compared && w.forgottenLocked(topic)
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

	// Topic ids rise with time. A higher id means that the topic was deleted and created again, which is no rewind.
	now := named(w.d.Topics(), name)
	if now != nil && now.ID.String() > before.ID.String() {
		return false
	}
	if now == nil || now.ID != before.ID || now.Version < before.Version {
		return true
	}

	// A later version may have turned tiering off. Only at the same version does a missing table show a rewind.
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
	return w.currentLocked().found.Compared
}

// Trusted is false until Redis has been compared with the store, or is proven to hold all that the store knows.
func (w *Watcher) Trusted() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.trusted
}

// settledRound returns the current round if it is settled, or else nil.
func (w *Watcher) settledRound() *round {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r := w.currentLocked(); r.state == settled {
		return r
	}
	return nil
}

// Unchecked returns an error until the round is released, even after Dependencies.Wait has passed. The backup waits for
// this, because a backup of a rewound Redis would displace the one that is needed to restore it. After a release
// without success, the backup's writer still refuses a Redis whose backup number is behind the store's.
func (w *Watcher) Unchecked() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.currentLocked()
	switch {
	case !r.unreleased():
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
		done := r.state == settled
		holding := w.holdsAllLocked(r)
		w.mu.Unlock()
		if holding {
			time.Sleep(holdPoll)
			continue
		}

		topics := w.d.ConfirmedTopics()
		if !done {
			topics = slices.DeleteFunc(slices.Clone(topics), func(t *metadata.Topic) bool { return w.Held(t.Name) })
		}

		// After a failover since the check above, the topics may come from a server that has not been compared. The
		// worker could then delete records by an outdated retention, so the loop starts again.
		if w.d.Servers() == r.servers {
			return topics
		}
	}
}

// Run compares each new server with the store, and retries until that succeeds. It returns when ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	defer w.stop()
	for ctx.Err() == nil {
		pause := pollInterval
		r, due := w.due()
		if due {
			succeeded := w.attempt(ctx, r)
			if !succeeded {
				pause = retryPause
			}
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
	w.activity = stopped
}

// due returns the current round, and whether it needs an attempt. It also remembers the process's caches for
// forgottenLocked.
func (w *Watcher) due() (*round, bool) {
	// The caches are read before the servers. In the other order, a failover in between would let a rewound server's
	// topics replace the memory that reveals the rewind.
	seen := cache{w.d.Topics(), w.d.Tables()}
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.currentLocked()

	if r.found.Compared || w.before.topics == nil {
		w.before = seen
	}
	return r, r.state != settled
}

// attempt tries once to settle a round. It reports whether it succeeded, or was overtaken by another change of servers.
func (w *Watcher) attempt(ctx context.Context, r *round) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()

	// An idle connection may not have noticed a failover. Without the ping, the attempt could compare the new server,
	// and credit the result to the former one.
	err := w.d.Ping(ctx)
	proven := err == nil && !w.Trusted() && w.d.Proven(ctx)

	w.mu.Lock()
	overtaken := w.currentLocked() != r
	w.trusted = w.trusted || (proven && !overtaken)
	sameMetadata := w.caughtUp == r.servers.Metadata
	w.mu.Unlock()
	if overtaken {
		return true
	}

	var outcome recovery.Outcome
	switch {
	case err != nil:
	case sameMetadata:
		// The server for metadata has caught up already, so a failover of the messages need not wait for the store.
		// Each log is compared with its table when a broker takes it over.
		outcome.Compared = true
	default:
		outcome, err = w.d.CatchUp(ctx, w.storeAnswered)
	}
	w.record(r, outcome, err)

	// This step may read from every shard. It follows the release, so that a shard that is down holds up no other.
	if err == nil {
		err = w.d.RemoveDeletedLogs(ctx)
	}
	w.finish(ctx, r, err)
	return err == nil
}

func (w *Watcher) storeAnswered() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.activity = restoring
}

// record releases what an attempt has restored.
func (w *Watcher) record(r *round, outcome recovery.Outcome, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	// The result belongs to the round in which the attempt began. A server that has taken over since may lack what was
	// restored, so its round needs an attempt of its own.
	answered := w.activity == restoring
	w.activity = watching
	r.record(outcome, answered, err)
	w.trusted = w.trusted || r.found.Compared

	// A later round has spent its wait on this attempt. Without a new wait, it could stop holding everything back
	// before it has even asked the store.
	current := w.currentLocked()
	if current != r && answered {
		current.waitingSince = time.Now()
	}

	if err == nil && current.servers.Metadata == r.servers.Metadata {
		w.caughtUp = r.servers.Metadata
	}
}

// finish settles a round after a successful attempt, or else reports the failure.
func (w *Watcher) finish(ctx context.Context, r *round, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if err == nil {
		if r.failure != nil {
			w.d.Log.Info("Redis has been compared with the object store")
		}
		r.state = settled
		r.failure = nil
		return
	}

	// Failures are usual during a shutdown or a failover. They matter once the process goes on without the comparison.
	if errors.Is(ctx.Err(), context.Canceled) || w.holdsAllLocked(r) {
		return
	}
	if r.failure == nil {
		w.d.Log.Warn("cannot check whether Redis has forgotten what the object store knows: trying again", "error", err)
	}
	r.failure = err
}
