package worker

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// jobQueue schedules background jobs: compaction of partitions, or copies of topics. A tick queues the jobs that are
// due and never waits for them. At most one job per key runs at a time. It is safe for concurrent use.
type jobQueue[J any] struct {
	key func(j J) partition.Ref
	// batched selects the jobs that run as one batch. Only one batch runs at a time. It may be nil.
	batched func(j J) bool
	// merge combines two jobs with the same key.
	merge   func(older, newer J) J
	running sync.WaitGroup

	mu        sync.Mutex
	waiting   []J // in the order in which they will start
	current   map[partition.Ref]context.CancelCauseFunc
	following map[partition.Ref]J // queued once the running job with the same key finishes
	threads   int
	inBatch   int           // running jobs of the current batch
	last      partition.Ref // key of the job that started last
	err       error         // first error passed to fail since the last wait
}

func newJobQueue[J any](key func(j J) partition.Ref) *jobQueue[J] {
	return &jobQueue[J]{
		key: key, current: map[partition.Ref]context.CancelCauseFunc{}, following: map[partition.Ref]J{},
	}
}

// errObsolete is the cause with which a job is canceled when it is no longer needed.
var errObsolete = errors.New("topic deleted or reconfigured")

// replace replaces the waiting jobs. The job after the one that started last comes first, so that each gets its turn.
// It returns how many goroutines the caller must start, each of which calls take until it returns nil.
func (q *jobQueue[J]) replace(jobs []J, threads int) (start int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := 1 + slices.IndexFunc(jobs, func(j J) bool { return q.key(j) == q.last })
	q.waiting = slices.Concat(jobs[first:], jobs[:first])
	return q.addThreads(threads)
}

// enqueue adds jobs, each merged with a waiting job of the same key. If a job with that key is running, the new one
// follows it, since the running job may have begun too early to see the new work. The result is as for replace.
func (q *jobQueue[J]) enqueue(jobs []J, threads int) (start int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	position := make(map[partition.Ref]int, len(q.waiting))
	for i, j := range q.waiting {
		position[q.key(j)] = i
	}
	for _, j := range jobs {
		switch i, waits := position[q.key(j)]; {
		case q.current[q.key(j)] != nil:
			if older, ok := q.following[q.key(j)]; ok {
				j = q.merge(older, j)
			}
			q.following[q.key(j)] = j
		case waits:
			q.waiting[i] = q.merge(q.waiting[i], j)
		default:
			q.waiting = append(q.waiting, j)
		}
	}
	return q.addThreads(threads)
}

// addThreads registers the additional goroutines that the jobs need, up to a total of threads. The lock is held.
func (q *jobQueue[J]) addThreads(threads int) (start int) {
	start = max(0, min(threads, len(q.waiting)+len(q.current))-q.threads)
	q.threads += start
	q.running.Add(start)
	return start
}

// runningJob is a job that has been taken from the queue.
type runningJob[J any] struct {
	job J
	ctx context.Context // canceled when the job must stop
	// finish must be called when the job returns. If again is true, the job is queued behind the waiting ones.
	finish func(again bool)
}

// take starts the next job, or the next batch. If it returns nil, the calling goroutine must exit.
func (q *jobQueue[J]) take(ctx context.Context) (taken []runningJob[J]) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var skipped []J
	batchRunning := q.inBatch > 0
	for len(q.waiting) > 0 && ctx.Err() == nil {
		fillingBatch := !batchRunning && q.inBatch > 0
		if taken != nil && !fillingBatch {
			break
		}
		next := q.waiting[0]
		q.waiting = q.waiting[1:]
		switch inBatch := q.batched != nil && q.batched(next); {
		case q.current[q.key(next)] != nil:
		case inBatch && batchRunning, !inBatch && taken != nil:
			skipped = append(skipped, next)
		default:
			taken = append(taken, q.begin(ctx, next, inBatch))
		}
	}
	if skipped != nil {
		q.waiting = append(skipped, q.waiting...)
	}
	if taken == nil {
		q.threads--
		q.running.Done()
	}
	return taken
}

// begin registers a job as running. The lock is held.
func (q *jobQueue[J]) begin(ctx context.Context, next J, inBatch bool) runningJob[J] {
	ref := q.key(next)
	jobCtx, cancel := context.WithCancelCause(ctx)
	q.current[ref] = cancel
	q.last = ref
	if inBatch {
		q.inBatch++
	}
	return runningJob[J]{next, jobCtx, func(again bool) {
		defer cancel(nil)
		q.mu.Lock()
		defer q.mu.Unlock()
		if inBatch {
			q.inBatch--
		}
		if newer, ok := q.following[ref]; ok && again {
			next = q.merge(next, newer)
		} else if ok {
			next, again = newer, true
		}
		delete(q.following, ref)
		delete(q.current, ref)
		sameKey := func(j J) bool { return q.key(j) == ref }
		if again && jobCtx.Err() == nil && !slices.ContainsFunc(q.waiting, sameKey) {
			q.waiting = append(q.waiting, next)
		}
	}}
}

// retain cancels the running jobs and removes the waiting jobs whose key is not wanted.
func (q *jobQueue[J]) retain(wanted func(ref partition.Ref) bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ref, cancel := range q.current {
		if !wanted(ref) {
			cancel(errObsolete)
		}
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(j J) bool { return !wanted(q.key(j)) })
}

// busy reports whether a job with this key is running, even if it has been canceled.
func (q *jobQueue[J]) busy(ref partition.Ref) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.current[ref] != nil
}

// cancelAll cancels the running jobs and removes the waiting ones.
func (q *jobQueue[J]) cancelAll(cause error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = nil
	for _, cancel := range q.current {
		cancel(cause)
	}
}

// fail removes the waiting jobs after an error that all of them would meet.
func (q *jobQueue[J]) fail(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = nil
	clear(q.following)
	if q.err == nil {
		q.err = err
	}
}

// wait waits until no job is running or waiting. It returns and clears the first error that was passed to fail.
func (q *jobQueue[J]) wait() error {
	q.running.Wait()
	q.mu.Lock()
	defer q.mu.Unlock()
	err := q.err
	q.err = nil
	return err
}
