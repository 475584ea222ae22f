package copying

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Helper carries out the tasks of other workers, with the threads, memory and upload rate of its Copier. It is safe for
// concurrent use.
type Helper struct {
	copier  *Copier
	ctx     context.Context
	running sync.WaitGroup

	mu    sync.Mutex
	tasks map[string]*task // by id
}

// task is a running or finished Assignment.
type task struct {
	abandon *time.Timer // fires when the owner has stopped calling
	done    chan struct{}

	response Response // valid once done is closed

	// Helper.mu guards these.
	wantedUntil time.Time // from then on, the owner cannot get the result
	delivered   bool      // the owner may have the result
}

// NewHelper returns the helper of a Copier that has Sharing. Its tasks end with ctx.
func NewHelper(ctx context.Context, c *Copier) *Helper {
	return &Helper{copier: c, ctx: ctx, tasks: map[string]*task{}}
}

// Wait waits for the tasks, after the helper's context has ended and Handle has returned.
func (h *Helper) Wait() { h.running.Wait() }

// Handle responds to an owner within about the request's Wait. A repeated request does not start a task again.
func (h *Helper) Handle(ctx context.Context, q Request) Response {
	if q.Committed > 0 {
		h.copier.Observer.SegmentsCopied(0, q.Committed)
		return Response{}
	}

	ctx, cancel := context.WithTimeout(ctx, q.Wait)
	defer cancel()
	h.mu.Lock()
	t := h.tasks[q.ID]
	h.mu.Unlock()
	if t != nil {
		return h.await(ctx, t)
	}

	// The owner believes that the task is running, but this process has abandoned it or has restarted.
	if q.Start == nil {
		return Response{Failure: errAbandoned.Error()}
	}

	// Another version of korvet might write other columns for the same records, and the owner does not read the files.
	if version := h.copier.Version; q.Start.Version != version {
		return Response{Failure: "it runs another version of korvet, " + version}
	}

	t = h.start(ctx, q.ID, q.Start)
	if t == nil {
		return Response{Busy: true}
	}
	return h.await(ctx, t)
}

var errAbandoned = errors.New("it gave up the task, because it was not asked for the result")

// start begins a task once it has a slot. It returns nil if ctx ends first.
func (h *Helper) start(ctx context.Context, id string, a *Assignment) *task {
	c := h.copier
	memory := a.memory(c.Settings().RowGroupBytes)
	if err := c.slots.acquire(ctx, c.Settings(), memory); err != nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()

	// A duplicate of the request may have started the task while this one waited for a slot.
	if repeated := h.tasks[id]; repeated != nil {
		c.slots.release(memory)
		return repeated
	}

	// The task lives only while the owner keeps calling, so an owner that dies cannot keep the slot. The timer ends the
	// work, but wantedUntil, on the copier's clock, decides whether the result is still handed out.
	wanted, cancel := context.WithCancel(h.ctx)
	t := &task{abandon: time.AfterFunc(c.Sharing.Patience, cancel), done: make(chan struct{})}
	t.wantedUntil = c.now().Add(c.Sharing.Patience)
	h.tasks[id] = t

	h.running.Go(func() {
		defer cancel()
		into := &folder{store: c.Sharing.Store, location: a.Table}
		result := carryOut(wanted, c, a, into)
		c.slots.release(memory)
		t.finish(result)

		// The result is kept until the owner stops calling, because a response may be lost and its call repeated.
		<-wanted.Done()
		h.forget(id, t, into, result.Files)
	})
	return t
}

func (t *task) finish(result *taskResult) {
	encoded, err := result.encode()
	t.response.Result = encoded
	if err != nil {
		t.response.Failure = err.Error()
	}
	close(t.done)
}

// await returns a task's result, or the zero Response if ctx ends first.
func (h *Helper) await(ctx context.Context, t *task) Response {
	select {
	case <-t.done:
	case <-ctx.Done():
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	// A process that was suspended may get here before its timer fires, with a call that the owner gave up long ago.
	now := h.copier.now()
	if now.After(t.wantedUntil) {
		return Response{Failure: errAbandoned.Error()}
	}

	patience := h.copier.Sharing.Patience
	t.wantedUntil = now.Add(patience)
	t.abandon.Reset(patience)

	select {
	case <-t.done:
		// From here on the owner may commit the files, so forget must not delete them.
		t.delivered = true
		return t.response
	default:
		return Response{}
	}
}

// forget ends a task, and deletes the files that the owner cannot have learned of: their table may be gone, or rows that
// they hold may have been erased from it.
func (h *Helper) forget(id string, t *task, written *folder, reported []writtenFile) {
	// A result is either delivered or deleted, never both. Clearing wantedUntil under the lock makes a concurrent await
	// fail. Otherwise the owner could commit files that are about to be deleted.
	h.mu.Lock()
	delete(h.tasks, id)
	t.wantedUntil = time.Time{}
	if !t.delivered {
		reported = nil
	}
	h.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(h.ctx), callTimeout)
	defer cancel()
	if err := written.deleteExcept(ctx, reported); err != nil {
		h.copier.Log.Info("files that were written for another worker stay as orphans", "error", err)
	}
}
