package redisproc

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// The pause before a restart grows by restartPause with each failure of an outage, up to maxRestartPause.
	restartPause    = time.Second
	maxRestartPause = 5 * time.Second
	// stableRun is how long a server must run for its exit to begin a new outage.
	stableRun = time.Minute
	// An outage's first failures are all logged, and then one in each outageLogInterval.
	loggedFailures    = 2
	outageLogInterval = time.Minute
)

// outage counts exits and failed starts in a row, as on a full or read-only disk.
type outage struct {
	failures int
	loggedAt time.Time
}

// fail counts a failure. It returns the pause before the next start, and whether to log the failure.
func (o *outage) fail(now time.Time) (pause time.Duration, logged bool) {
	o.failures++
	logged = o.failures <= loggedFailures || now.Sub(o.loggedAt) >= outageLogInterval
	if logged {
		o.loggedAt = now
	}
	return min(time.Duration(o.failures)*restartPause, maxRestartPause), logged
}

// supervise keeps the server running until ctx ends, and then stops it.
func (p *Process) supervise(ctx context.Context, c *child) {
	defer close(p.done)
	defer p.owner.Close()

	var watching sync.WaitGroup
	watching.Go(func() { p.watchFiles(ctx) })
	watching.Go(func() { p.watchMemory(ctx) })
	watching.Go(func() { p.watchReaders(ctx) })
	go p.writeBack(ctx) // not awaited, since a stalled disk can block it
	c = p.keepRunning(ctx, c)
	watching.Wait() // The watch would take the last snapshot for a received copy.

	if c != nil {
		p.shutDown(c)
	}
}

// keepRunning returns the server that runs when ctx ends, or nil.
func (p *Process) keepRunning(ctx context.Context, c *child) *child {
	var o outage
	for c != nil {
		started := time.Now()
		select {
		case <-ctx.Done():
			return c
		case <-c.exited:
		}

		if time.Since(started) >= stableRun {
			o = outage{}
		}
		c = p.restart(ctx, &o)
	}
	return nil
}

// restart starts the server again, however many attempts that takes. It returns nil if ctx ends first.
func (p *Process) restart(ctx context.Context, o *outage) *child {
	message := "the child Redis exited: restarting it"
	cause := explainReadOnly(checkDisk(p.dir))
	for ctx.Err() == nil {
		pause, logged := o.fail(time.Now())
		log := p.opt.Log
		if !logged {
			log = slog.New(slog.DiscardHandler)
		}
		details := []any{"dir", p.dir, "log", logFile, "failures", o.failures}
		if cause != nil {
			details = append(details, "error", cause)
		}
		log.Error(message, details...)

		if !wait.Sleep(ctx, pause) {
			break
		}
		c, err := p.launch(ctx, log)
		if err == nil {
			p.pid.Store(int64(c.pid))
			return c
		}
		message = "cannot start the child Redis: trying again"
		cause = err
	}
	return nil
}

func (p *Process) shutDown(c *child) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-p.force:
			cancel()
		case <-ctx.Done():
		}
	}()

	if p.opt.Detached {
		if err := p.stopWithSnapshot(ctx, c); err != nil {
			p.opt.Log.Warn("the child Redis stops without a snapshot, so it will copy all data from the primary",
				"error", err, "log", logFile)
		}
	} else if err := p.rewriteBeforeStop(ctx, c); err != nil {
		p.opt.Log.Warn("the child Redis stops with its old append-only file: nothing is lost, but its next start takes longer",
			"error", err, "log", logFile)
	}

	// A member's timeline is the cluster's.
	whole := !p.opt.Detached && p.files.Sync(ctx) == nil
	c.terminate(ctx)
	if whole {
		p.files.closeTimeline()
	}
}
