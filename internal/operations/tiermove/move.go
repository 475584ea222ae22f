// Package tiermove moves a namespace's remote tier to another store. A Mover claims both stores, copies the tier with
// package tablecopy, and switches the stores, without writing to Redis. In each process, a Follower then refuses the
// wrong store and updates the locations in Redis. See docs/adr/moving-a-tier.md.
package tiermove

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// While Finish waits for the cluster to stop, it asks at every stopPoll, and copies at every passInterval.
	stopPoll     = time.Second
	passInterval = 10 * time.Second
)

var (
	errFinished  = errors.New("the move is already finished")
	errTakenOver = errors.New("another run of the command has taken the move over, or the source has lost its record of it")
)

// Mover is one run of a move. Each of its methods can be interrupted at any point, and repeated by a new Mover.
type Mover struct {
	Source, Target movestate.Place
	// Running describes the brokers and workers that have not stopped, or returns "".
	Running func(context.Context) (string, error)
	// AskToStop is called once, when Finish waits only for those processes.
	AskToStop func(running string)
	Progress  tablecopy.Progress

	move    *movestate.Move
	planner *tablecopy.Planner
	copier  *tablecopy.Copier
	totals  Result // what the target had after the last pass
}

// Result describes the target after a run.
type Result struct {
	From     string `json:"from"`
	To       string `json:"to"`
	Finished bool   `json:"finished"`
	// FormerFolder is the part of the source that can be deleted afterwards.
	FormerFolder string `json:"former_folder"`
	// These are 0 if an earlier run has finished the move.
	Tables      int   `json:"tables"`
	Files       int64 `json:"files"`
	Bytes       int64 `json:"bytes"`
	CopiedBytes int64 `json:"copied_bytes"` // by this run
}

// Copy brings the target up to date. The cluster may run meanwhile.
func (m *Mover) Copy(ctx context.Context) (Result, error) {
	err := m.begin(ctx)
	if err == nil {
		err = m.catchUp(ctx)
	}
	return m.result(err)
}

// Finish copies until the cluster has stopped, and then makes the target the cluster's store.
func (m *Mover) Finish(ctx context.Context) (Result, error) {
	for _, step := range []func(context.Context) error{m.begin, m.copyUntilStopped, m.complete, m.switchStores} {
		if err := step(ctx); err != nil {
			return m.result(err)
		}
	}
	return m.result(errFinished)
}

func (m *Mover) result(err error) (Result, error) {
	r := m.totals
	r.CopiedBytes = m.Progress.Written()
	r.From = movestate.PathOf(m.Source.Folder)
	r.FormerFolder = m.Source.Folder
	r.To = movestate.PathOf(m.Target.Folder)
	r.Finished = errors.Is(err, errFinished)
	if r.Finished {
		return r, nil
	}
	return r, err
}

// copyUntilStopped keeps the target nearly complete, so that little is left to do once the cluster has stopped.
func (m *Mover) copyUntilStopped(ctx context.Context) error {
	var lastPass time.Time
	for {
		running, err := m.Running(ctx)
		if running == "" || err != nil {
			return err
		}

		if time.Since(lastPass) >= passInterval {
			if err := m.catchUp(ctx); err != nil {
				return err
			}
			if lastPass.IsZero() {
				m.AskToStop(running)
			}
			lastPass = time.Now()
		}

		m.Progress.Begin("waiting for "+running+" to stop", 0, 0)
		if !wait.Sleep(ctx, stopPoll) {
			return ctx.Err()
		}
	}
}

// switchStores closes the source and opens the target, which is complete. At no time are both usable.
func (m *Mover) switchStores(ctx context.Context) error {
	if err := m.Source.Write(ctx, movestate.Closed, m.move); err != nil {
		return err
	}

	// A process may have started since the last check. No other can start from now on, so if none runs, one more pass
	// finds the source as it will stay.
	running, err := m.Running(ctx)
	if err == nil && running != "" {
		err = fmt.Errorf("%s started during the last pass", running)
	}
	if err == nil {
		err = m.complete(ctx)
	}
	if err == nil {
		err = m.Target.Write(ctx, movestate.Opened, m.move) // the step that decides
	}

	if err != nil {
		return fmt.Errorf("%w; no broker starts until you repeat the command with --finish or --cancel", err)
	}
	return nil
}
