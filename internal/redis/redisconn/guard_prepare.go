package redisconn

import (
	"context"
	"fmt"
	"sync"

	"github.com/redis/rueidis"
)

// NewPrimary is a primary with the expected installation that the process has not used since that server started.
type NewPrimary struct {
	*Server
	Address string
	RunID   string
	Managed bool // korvet runs the server
	// KeyOn returns a key with the given prefix that is stored on this primary.
	KeyOn func(prefix string) string
}

// preparations runs Expectation.Prepare once for each server, however many connections wait for it.
type preparations struct {
	mu      sync.Mutex
	byRunID map[string]*preparation
}

type preparation struct {
	done chan struct{}
	err  error // valid once done is closed
}

// prepare returns nil once a server may be used. The work outlives ctx, because it may take longer than one attempt to
// connect. A server that hides its run id is not prepared, since its restarts cannot be told from lost connections.
func (e *Endpoint) prepare(ctx context.Context, server serverInfo) error {
	x := e.opts.Guard.expectation()
	if x == nil || x.Prepare == nil || server.replica || server.runID == "" {
		return nil
	}

	p := x.preparations.join(server.runID, func() error { return e.runPrepare(x, server.runID) })
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("redis at %s has restarted or failed over, and its keys are still being checked", e.opts.Address)
	}
}

// join starts a server's preparation, unless that is running or has succeeded.
func (all *preparations) join(runID string, run func() error) *preparation {
	all.mu.Lock()
	defer all.mu.Unlock()
	if p := all.byRunID[runID]; p != nil {
		return p
	}

	p := &preparation{done: make(chan struct{})}
	all.byRunID[runID] = p
	go func() {
		defer close(p.done)
		p.err = run()
		if p.err != nil {
			all.mu.Lock()
			defer all.mu.Unlock()
			delete(all.byRunID, runID)
		}
	}()
	return p
}

func (e *Endpoint) runPrepare(x *Expectation, runID string) error {
	server, err := DialServer(e.ctx, e.opts)
	if err != nil {
		return err
	}
	defer server.Close()
	if server.runID != runID {
		return errFailedOver
	}

	primary := NewPrimary{Server: server, Address: e.opts.Address, RunID: runID, Managed: e.opts.Managed != nil}
	primary.KeyOn = func(prefix string) string {
		if !e.opts.Cluster {
			return prefix
		}
		return e.opts.topology.keyOn(e, prefix, -1)
	}

	// The cause is not wrapped: callers would take a Redis error reply for the reply to their own command.
	if err := x.Prepare(e.ctx, primary); err != nil {
		return fmt.Errorf("check the keys of redis at %s: %v", e.opts.Address, err)
	}
	return nil
}

// Prepare waits for Expectation.Prepare on the primaries that a client had reached before Guard.Expect was called.
func Prepare(ctx context.Context, c rueidis.Client) error {
	own, ok := c.(*client)
	if !ok {
		return nil
	}

	for _, e := range own.topology.Primaries() {
		if e.unreachable() { // Its next connection waits instead.
			continue
		}
		e.mu.Lock()
		server := e.server
		e.mu.Unlock()
		if err := e.prepare(ctx, server); err != nil {
			return err
		}
	}
	return nil
}
