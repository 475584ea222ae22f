package recoveryfile

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

const (
	// tick is how often the process's cached topics and settings are compared with the last backup.
	tick = time.Second
	// roundTimeout bounds reading the state and writing one version.
	roundTimeout = 2 * time.Minute
	retryPause   = 3 * time.Second
	// maxPause bounds the pause after a write, which is otherwise four times as long as the write took.
	maxPause = 30 * time.Second
	logEvery = 5 * time.Minute
)

// errNumberTaken means that Redis's last backup number is not the one that this writer knows.
var errNumberTaken = errors.New("redis was rewound, or another worker has written a recovery file")

var errServersChanged = errors.New("redis restarted or failed over while it was read")

// errRewound keeps a rewound Redis from displacing the backups that it is to be brought up to date from.
var errRewound = errors.New("redis is older than the newest recovery file, which has not been restored yet")

// Settings configure a Writer.
type Settings struct {
	ClusterID, Generation string // of the installation
	AlwaysServed          bool   // of the installation
	CreatedBy             string
	// Interval is the time between two readings of committed offsets and log bounds.
	Interval time.Duration
	// Key encrypts the users. Without it they are left out.
	Key string
}

// Observer receives a Writer's metrics.
type Observer interface {
	Written(bytes int)
	Failing(failing bool)
	// Current reports that a file was written, or that nothing had changed.
	Current(at time.Time)
}

// Writer backs a cluster's state up whenever it changes. Its methods are safe for concurrent use.
type Writer struct {
	Settings
	sources  Sources
	archive  *Archive
	observer Observer
	log      *slog.Logger

	running *semaphore.Weighted // a lock that guards what follows
	state   *collector          // nil while another process is the writer
	dirty   bool                // state may differ from the newest version
	stored  *stored             // nil if the archive has to be listed

	notBefore    time.Time
	failures     int // in a row
	lastLogged   time.Time
	failureNoted bool // Redis may hold a failure
}

// stored is what a writer knows of the archive.
type stored struct {
	versions []version // by falling number
	reserved int64     // Redis's last number
	digest   [sha256.Size]byte
}

// NewWriter returns a writer. It sends no request.
func NewWriter(s Settings, sources Sources, archive *Archive, observer Observer, log *slog.Logger) *Writer {
	return &Writer{
		Settings: s, sources: sources, archive: archive, observer: observer, log: log, running: semaphore.NewWeighted(1),
	}
}

// Run writes backups while leads returns true, until ctx ends. At most one process should lead at a time.
func (w *Writer) Run(ctx context.Context, leads func() bool) {
	for ticks := time.Tick(min(tick, w.Interval)); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		if w.running.Acquire(ctx, 1) != nil {
			return
		}
		if !leads() {
			w.state, w.stored = nil, nil
			w.failures = 0
			w.observer.Failing(false)
		} else if now := time.Now(); !now.Before(w.notBefore) {
			w.report(ctx, w.round(ctx, now, false))
		}
		w.running.Release(1)
	}
}

// Flush reads the whole state and writes it if it has changed.
func (w *Writer) Flush(ctx context.Context) error {
	if err := w.running.Acquire(ctx, 1); err != nil {
		return err
	}
	defer w.running.Release(1)
	err := w.round(ctx, time.Now(), true)
	if errors.Is(err, errNumberTaken) || errors.Is(err, errServersChanged) {
		err = w.round(ctx, time.Now(), true)
	}
	return err
}

// round reads what is due, or all, and writes a version if that differs from the newest.
func (w *Writer) round(ctx context.Context, now time.Time, all bool) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	if w.state == nil {
		w.state = newCollector(w.sources, w.Key != "")
		w.failureNoted = true
	}
	servers := w.state.servers() // an earlier primary may have had changes that are now lost

	// The backup's number does not show every rewind: it is on one shard of a Cluster.
	if err := w.sources.Unchecked(); err != nil {
		w.state, w.stored = nil, nil // the comparison may change what was read
		return err
	}

	all = all || servers != w.state.readFrom
	offsetsDue := all || now.Sub(w.state.offsetsRead) >= w.Interval
	changed, err := w.state.readSettings(ctx, now, all)
	w.dirty = w.dirty || changed
	if err == nil && offsetsDue {
		changed, err = w.state.readOffsets(ctx, now, all)
		w.dirty = w.dirty || changed
	}
	if err != nil {
		return err
	}
	w.state.readFrom = servers
	if !w.dirty {
		return nil
	}
	if err := w.write(ctx, now); err != nil {
		w.stored = nil
		return err
	}
	w.dirty = false
	return nil
}

func (w *Writer) write(ctx context.Context, now time.Time) error {
	s := &State{ClusterID: w.ClusterID, Generation: w.Generation, CreatedBy: w.CreatedBy}
	var users []Field
	s.Content, users = w.state.content()
	s.AlwaysServed = w.AlwaysServed
	s.Revisions = w.state.revisions
	s.Format = w.sources.Format()
	s.Time, s.OffsetsTime = now.UTC(), w.state.offsetsRead.UTC()
	if w.stored == nil {
		if err := w.load(ctx); err != nil {
			return err
		}
	}
	known := w.stored
	sum := digest(&s.Content, users)
	neverHadState := s.Empty() && len(users) == 0 && len(known.versions) == 0
	if sum == known.digest || neverHadState {
		return nil
	}
	if len(s.Hashes[Schemas]) > 0 { // a backup must not name a schema that the store lacks
		if err := w.sources.ArchiveSchemas(ctx); err != nil && !errors.Is(err, metadata.ErrInvalidHash) {
			return err
		}
	}
	if err := s.sealUsers(w.Key, users); err != nil {
		return err
	}
	// A shard that was emptied before or while it was read fails this check.
	if err := redisconn.VerifyAll(ctx, w.sources.Redis.Client); err != nil {
		return err
	}
	if err := w.state.confirm(ctx); err != nil {
		return err
	}
	s.Number = known.reserved + 1
	if len(known.versions) > 0 {
		s.Number = max(s.Number, known.versions[0].number+1)
	}
	reserved, err := w.sources.Redis.reserve(ctx, w.Generation, known.reserved, s.Number)
	if err != nil {
		return err
	}
	if !reserved {
		w.state = nil // what it holds may be older than the other writer's
		return errNumberTaken
	}
	size, err := w.archive.Write(ctx, s)
	if err != nil {
		return err
	}
	w.observer.Written(size)
	w.notBefore = time.Now().Add(min(4*time.Since(now), maxPause))
	known.reserved, known.digest = s.Number, sum
	known.versions = slices.Insert(known.versions, 0, version{clusterID: w.ClusterID, number: s.Number})
	known.versions, err = w.archive.prune(ctx, known.versions)
	if err != nil && w.mayLog() {
		w.log.Warn("old recovery files cannot be deleted", "error", err) // the next write tries again
	}
	return nil
}

// load lists the archive. Numbers are reserved in Redis before they are used, so a higher one in the archive shows
// that Redis has lost state. The last backup before a recovery is saved from being displaced.
func (w *Writer) load(ctx context.Context) error {
	all, err := w.archive.list(ctx, w.ClusterID)
	if err != nil {
		return err
	}
	newest, err := w.archive.firstIntact(ctx, all)
	if err != nil {
		return err
	}
	progress, err := w.sources.Redis.Progress(ctx)
	if err != nil {
		return err
	}
	known := &stored{versions: all, reserved: progress.Number}
	switch {
	case newest.State == nil:
	case newest.Generation != w.Generation:
		if err := w.save(ctx, newest.State, known); err != nil {
			return err
		}
	case newest.Number > progress.Number:
		w.state = nil
		w.sources.Rewound()
		return errRewound
	case len(newest.Corrupt) == 0:
		if users, err := newest.OpenUsers(w.Key); err == nil {
			known.digest = digest(&newest.Content, users)
		}
	}
	w.stored = known
	return nil
}

func (w *Writer) save(ctx context.Context, s *State, known *stored) error {
	saved := version{clusterID: w.ClusterID, number: s.Number, saved: true}
	if slices.ContainsFunc(known.versions, func(v version) bool { return v.saved && v.number == s.Number }) {
		return nil
	}
	if _, err := w.archive.Save(ctx, s); err != nil {
		return err
	}
	at := slices.IndexFunc(known.versions, func(v version) bool { return v.number <= s.Number })
	known.versions = slices.Insert(known.versions, max(at, 0), saved)
	return nil
}

// report makes a round's outcome visible. A single failure, as in a failover, is only retried.
func (w *Writer) report(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, retryPause)
	defer cancel()
	if err == nil {
		if w.failures > 1 {
			w.log.Info("writing the recovery file works again")
		}
		w.failures = 0
		w.observer.Failing(false)
		w.observer.Current(time.Now())
		if w.failureNoted {
			err := w.sources.Redis.setFailure(ctx, w.Generation, "")
			w.failureNoted = err != nil
		}
		return
	}
	w.notBefore = time.Now().Add(min(retryPause, w.Interval))
	w.failures++
	if w.failures == 1 {
		return
	}
	w.observer.Failing(true)
	if w.mayLog() {
		w.log.Warn("the recovery file cannot be written: changes since the last one would be lost with Redis", "error", err)
	}
	w.failureNoted = true
	_ = w.sources.Redis.setFailure(ctx, w.Generation, err.Error()) // for doctor, which reports an outage of Redis itself
}

func (w *Writer) mayLog() bool {
	if time.Since(w.lastLogged) < logEvery {
		return false
	}
	w.lastLogged = time.Now()
	return true
}
