package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	renewInterval = metadata.BackupLease / 5
	retryInterval = 250 * time.Millisecond
	// redisPatience is how long a backup waits for a Redis that is restarting or failing over.
	redisPatience = time.Minute
	// maxTargets bounds the records in Redis, for operators who choose a new target every day.
	maxTargets = 100
)

var (
	errRunning  = errors.New("another backup to this target is running")
	errReplaced = errors.New("redis has lost its data, or was recovered, during the backup")
)

// lease keeps other runs off a repository, and carries the hold on the store's files. It ends by itself if the command
// dies. It is safe for concurrent use.
type lease struct {
	redis      *metadata.Restorer
	generation string

	mu     sync.Mutex // held while record is saved
	record metadata.BackupTarget
}

// acquire takes the lease. It waits for that of a dead run to end, and fails if the other run renews it.
func (l *lease) acquire(ctx context.Context, repo *repository.Repository) error {
	id, err := repo.Identity(ctx)
	if err != nil {
		return err
	}
	host, _ := os.Hostname() // It only appears in reports.
	l.record = metadata.BackupTarget{
		ID: id, Location: repo.Location, Host: host, Began: time.Now().UTC(), Run: rand.Text(), Running: true,
		Generation: l.generation,
	}
	if err := l.replaceRecords(ctx); err != nil {
		return err
	}

	for leaseEnd := int64(0); ; {
		other, err := l.redis.SaveBackupTarget(ctx, l.record)
		if other == nil {
			return err
		}
		if leaseEnd != 0 && other.LeaseEnd != leaseEnd {
			return runningError(other)
		}

		leaseEnd = other.LeaseEnd
		if !wait.Sleep(ctx, retryInterval) {
			return ctx.Err()
		}
	}
}

func runningError(other *metadata.BackupTarget) error {
	return fmt.Errorf("%w: it began on %s at %s", errRunning, other.Host, other.Began.Format(time.RFC3339))
}

// replaceRecords continues the repository's record. It forgets the oldest ones, and those of an earlier repository in
// the same place.
func (l *lease) replaceRecords(ctx context.Context) error {
	targets, err := l.redis.BackupTargets(ctx)
	for i, t := range targets {
		samePlace := t.String() == l.record.String()
		if samePlace || t.ID == l.record.ID {
			l.record.Newest = later(l.record.Newest, t.Newest)
			l.record.Snapshot = later(l.record.Snapshot, t.Snapshot)
		}
		if t.ID != l.record.ID && !t.Running && (samePlace || i >= maxTargets) {
			err = errors.Join(err, l.redis.ForgetBackupTarget(ctx, t.ID))
		}
	}
	return err
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// keep renews the lease until ctx ends, or until the backup cannot go on. An outage of Redis does not stop the copying.
func (l *lease) keep(ctx context.Context) error {
	for wait.Sleep(ctx, renewInterval) {
		if err := l.save(ctx); isFinal(err) {
			return err
		}
	}
	return ctx.Err()
}

func isFinal(err error) bool { return errors.Is(err, errRunning) || errors.Is(err, errReplaced) }

// save writes the whole record, which also restores it after a failover has lost it.
func (l *lease) save(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 2*renewInterval)
	defer cancel()

	installation, err := metadata.ReadInstallation(ctx, l.redis.Redis, l.redis.Namespace)
	if err != nil {
		return err
	}
	if installation.ClusterID == "" || installation.Generation != l.generation {
		return errReplaced
	}

	other, err := l.redis.SaveBackupTarget(ctx, l.record)
	if other != nil {
		return runningError(other)
	}
	return err
}

// confirm renews the lease on Redis and its replicas. It precedes every step that only one run may take. It also shows
// that the server is not a primary that was cut off, which would lack acknowledged writes.
func (l *lease) confirm(ctx context.Context) error {
	for began := time.Now(); ; {
		err := redisconn.Durably(ctx, l.redis.Redis, l.key(), func() error { return l.save(ctx) })
		if err == nil || isFinal(err) || time.Since(began) > redisPatience || !wait.Sleep(ctx, retryInterval) {
			return err
		}
	}
}

func (l *lease) key() string { return redisconn.InstallationKey(l.redis.Namespace) }

// server returns a name that changes when Redis restarts or fails over, as of the last request.
func (l *lease) server() string { return redisconn.IdentityOf(l.redis.Redis, l.key()).RunID }

// hold keeps the store's files from being deleted, and returns a new mark that Redis now has.
func (l *lease) hold(ctx context.Context) (mark string, _ error) {
	mark = rand.Text()
	l.change(func(t *metadata.BackupTarget) { t.Mark = mark })
	return mark, l.confirm(ctx)
}

func (l *lease) read() metadata.BackupTarget {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.record
}

func (l *lease) change(apply func(*metadata.BackupTarget)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	apply(&l.record)
}

// release ends the lease, and records the run's failure if there was one.
func (l *lease) release(ctx context.Context, failure error) {
	l.change(func(t *metadata.BackupTarget) {
		t.Running = false
		t.Mark = ""
		if failure != nil {
			t.Failure = redact.Text(failure.Error())
		}
	})
	_ = l.save(context.WithoutCancel(ctx)) // The lease also ends by itself.
}

// RecordFailure notes a run that has failed before it had a lease, in the record of earlier runs to its location. It
// leaves the record of a run with a lease as it is. The caller reports the failure whether or not this works.
func RecordFailure(ctx context.Context, redis *metadata.Restorer, location string, began time.Time, failure error) {
	host, _ := os.Hostname()
	place := metadata.BackupTarget{Location: location, Host: host}.String()

	targets, _ := redis.BackupTargets(ctx)
	for _, t := range targets {
		isEarlierRun := !t.Running && t.Began.Before(began)
		if t.String() != place || !isEarlierRun {
			continue
		}

		t.Began = began.UTC()
		t.Failure = redact.Text(failure.Error())
		t.Run = rand.Text() // A run that has taken the lease meanwhile keeps it.
		_, _ = redis.SaveBackupTarget(ctx, t)
	}
}

// FindMark returns the record that has a mark, or nil.
func FindMark(ctx context.Context, redis *metadata.Restorer, mark string) (*metadata.BackupTarget, error) {
	targets, err := redis.BackupTargets(ctx)
	for _, t := range targets {
		if t.Mark == mark {
			return &t, nil
		}
	}
	return nil, err
}
