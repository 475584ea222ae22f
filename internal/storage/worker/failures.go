package worker

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// failureHandler reports failures at single partitions and decides which errors end a tick. It is safe for concurrent
// use.
type failureHandler struct {
	redis    Shards
	leases   *bucketLeases
	statuses *statusReader
	health   *health
	observer Observer
	log      *slog.Logger
}

// endsTick reports whether an error at one partition would recur at all others.
func (f *failureHandler) endsTick(err error) bool {
	if errors.Is(err, redisio.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) {
		return !sharded(f.redis)
	}
	return tick.Ends(err)
}

// handle reports the outcome of work at one partition. It returns err only if the tick must end.
func (f *failureHandler) handle(t *tick.Target, err error) error {
	if err != nil {
		f.statuses.markChanged(t.Ref)
	}
	switch {
	case errors.Is(err, redisstream.ErrFenced) && f.leases.moved(t):
		return nil
	case err == nil, errors.Is(err, redisstream.ErrDeleted): // topic deletion removes the remaining data
		return nil
	case f.endsTick(err):
		return err
	}
	f.health.fail(t.Wrap(err))
	f.observer.WorkerFailed("partition")
	f.log.Warn("cannot maintain a partition: trying again at the next tick",
		"topic", t.Ref.Topic, "partition", t.Ref.Partition, "error", err)
	return nil
}

// loggedFailures bounds the unreadable partitions that a tick logs: a failed shard can hold thousands.
const loggedFailures = 10

// removeUnreadable removes the targets that were never written to or cannot be read, and reports the latter.
func (f *failureHandler) removeUnreadable(targets []tick.Target) []tick.Target {
	failures := 0
	return slices.DeleteFunc(targets, func(t tick.Target) bool {
		if err := t.Status.Err; err != nil {
			f.health.fail(t.Wrap(err))
			f.observer.WorkerFailed("look")
			failures++
			if failures <= loggedFailures {
				f.log.Warn("cannot read a partition's status",
					"topic", t.Ref.Topic, "partition", t.Ref.Partition, "error", err)
			}
		}
		return !t.Readable()
	})
}
