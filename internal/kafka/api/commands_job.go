package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// job is a reportwire.Job. A connection has at most one. It runs on its own goroutine, because the connection's reader
// must go on reading to notice that the client has gone.
type job struct {
	name     string
	cancel   context.CancelFunc
	progress atomic.Pointer[json.RawMessage]

	done   chan struct{} // closed once result and err are set
	result json.RawMessage
	err    error
}

// jobFunc does the work of a job. It may call progress with any value that encodes as JSON.
type jobFunc func(ctx context.Context, progress func(any)) (any, error)

// followJob waits briefly for the connection's job of this name, which it starts if there is none.
func (c *call) followJob(name string, work jobFunc) (any, error) {
	j, _ := c.req.Conn.Job.(*job)
	if j != nil && j.name != name {
		j.cancel()
		j = nil
	}
	if j == nil {
		j = c.startJob(name, work)
		c.req.Conn.Job = j
	}

	select {
	case <-j.done:
		c.req.Conn.Job = nil
		return commandResult(reportwire.Job{Result: j.result}, j.err)
	case <-time.After(reportwire.JobWait):
		return reportwire.Job{Progress: *j.progress.Load()}, nil
	}
}

func (c *call) startJob(name string, work jobFunc) *job {
	ctx, cancel := context.WithCancel(c.req.Conn.Draining)
	j := &job{name: name, cancel: cancel, done: make(chan struct{})}
	j.progress.Store(new(json.RawMessage))

	log := c.log()
	go func() {
		defer close(j.done)
		defer cancel()
		defer func() { // As in a handler, a panic must not end the process.
			if r := recover(); r != nil {
				log.Error("a job panicked", "panic", fmt.Sprint(r), "stack", string(debug.Stack()))
				j.err = errors.New("the broker has failed: see its log")
			}
		}()

		j.result, j.err = j.run(ctx, work)
	}()
	return j
}

func (j *job) run(ctx context.Context, work jobFunc) (json.RawMessage, error) {
	result, err := work(ctx, func(progress any) {
		encoded, _ := json.Marshal(progress) // See jobFunc.
		j.progress.Store(new(json.RawMessage(encoded)))
	})
	if ctx.Err() != nil { // Only a broker that is stopping still has a client to tell.
		return nil, errors.New("the broker is stopping: repeat the command")
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}
