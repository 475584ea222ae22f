// Package tiermove moves a namespace's remote tier to another store. A Mover copies it and switches the stores, without
// writing to Redis. In each process, a Follower then refuses the wrong store and updates the locations in Redis. See
// docs/adr/moving-a-tier.md.
package tiermove

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/tiermove/movestate"
	"github.com/korvet-io/korvet/internal/wait"
)

const (
	// While Finish waits for the cluster to stop, it asks at every stopPoll, and copies at every passInterval.
	stopPoll     = time.Second
	passInterval = 10 * time.Second
)

var (
	errFinished  = errors.New("the move is already finished")
	errTakenOver = errors.New("another run of the command has taken the move over, or a store has lost its record of it")
)

// Mover is one run of a move. Each of its methods can be interrupted at any point, and repeated by a new Mover.
type Mover struct {
	Source, Target movestate.Place
	// Running describes the brokers and workers that have not stopped, or returns "".
	Running func(context.Context) (string, error)
	// AskToStop is called once, when Finish waits only for those processes.
	AskToStop func(running string)
	Progress  Progress

	move    *movestate.Move
	planner *planner
	copier  *copier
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
	r := m.Progress.result()
	r.From = movestate.PathOf(m.Source.Folder)
	r.FormerFolder = m.Source.Folder
	r.To = movestate.PathOf(m.Target.Folder)
	r.Finished = errors.Is(err, errFinished)
	if r.Finished {
		return r, nil
	}
	return r, err
}

// begin starts the move or takes it over, and records that in both stores.
func (m *Mover) begin(ctx context.Context) (err error) {
	m.move, err = m.findMove(ctx)
	if err != nil {
		return err
	}

	isNew := m.move == nil
	if isNew {
		m.move, err = m.newMove(ctx)
		if err != nil {
			return err
		}
	}
	if err := m.checkTarget(ctx); err != nil {
		return err
	}

	if isNew {
		if err := m.Source.Write(ctx, movestate.Leaving, m.move); err != nil {
			return err
		}
	}
	m.planner = newPlanner(m.Source, m.Target.Folder)
	m.copier = &copier{source: m.Source, target: m.Target, progress: &m.Progress}
	return m.takeOver(ctx)
}

// findMove returns the move that the source is in, or nil.
func (m *Mover) findMove(ctx context.Context) (*movestate.Move, error) {
	move, err := m.Source.Read(ctx, movestate.Leaving)
	if move != nil && move.To != m.Target.Folder {
		return nil, fmt.Errorf("a move to %s has begun: continue it, or give that target with --cancel",
			movestate.PathOf(move.To))
	}
	return move, err
}

func (m *Mover) newMove(ctx context.Context) (*movestate.Move, error) {
	from := objstore.Plain(m.Source.Folder)
	to := objstore.Plain(m.Target.Folder)
	if from != to && (strings.HasPrefix(from, to) || strings.HasPrefix(to, from)) {
		return nil, fmt.Errorf("%s and %s lie inside each other", m.Source.Folder, m.Target.Folder)
	}

	object, err := anyObject(ctx, m.Source)
	if err != nil {
		return nil, err
	}
	if object == "" {
		return nil, fmt.Errorf("%s is empty: give the brokers' present settings", m.Source.Folder)
	}

	move := &movestate.Move{ID: rand.Text(), To: m.Target.Folder}
	earlier, err := m.Source.Check(ctx)
	if earlier != nil {
		move.Former = earlier.Former
	}
	move.Former = append(move.Former, m.Source.Folder)
	return move, err
}

// checkTarget fails unless the target is empty or belongs to this move, because a pass deletes all else in it.
func (m *Mover) checkTarget(ctx context.Context) error {
	arriving, err := m.Target.Read(ctx, movestate.Arriving)
	if err != nil {
		return err
	}
	if arriving != nil && arriving.ID == m.move.ID {
		return m.checkNotOpened(ctx)
	}

	// The real target of a closed source may be in use, and newer than a second copy would be.
	closed, err := m.Source.Read(ctx, movestate.Closed)
	if err != nil {
		return err
	}
	if closed != nil {
		return fmt.Errorf("%s does not hold the copy that the tier has moved to: check its settings or its mount",
			m.Target.Folder)
	}

	object, err := anyObject(ctx, m.Target)
	if object != "" {
		return fmt.Errorf("the target is not empty, so a cluster may be using it: it has %q", object)
	}
	return err
}

func (m *Mover) checkNotOpened(ctx context.Context) error {
	opened, err := m.Target.Read(ctx, movestate.Opened)
	if opened != nil {
		return errFinished
	}
	return err
}

// anyObject returns the location of an object in a place, or "".
func anyObject(ctx context.Context, p movestate.Place) (location string, _ error) {
	errFound := errors.New("found")
	err := p.Store.List(ctx, p.Folder, func(o objstore.Object) error {
		location = o.Location
		return errFound
	})
	if location != "" {
		return location, nil
	}
	return "", err
}

func (m *Mover) takeOver(ctx context.Context) error {
	m.move.Run = rand.Text()
	return m.Target.Write(ctx, movestate.Arriving, m.move)
}

// checkOwner precedes every deletion and decision. It stops a run that another has overtaken, and one whose source or
// target has been replaced by an empty directory.
func (m *Mover) checkOwner(ctx context.Context) error {
	leaving, errSource := m.Source.Read(ctx, movestate.Leaving)
	arriving, errTarget := m.Target.Read(ctx, movestate.Arriving)
	if err := errors.Join(errSource, errTarget); err != nil {
		return err
	}

	ownsSource := leaving != nil && leaving.ID == m.move.ID
	ownsTarget := arriving != nil && arriving.Run == m.move.Run
	if !ownsSource || !ownsTarget {
		return errTakenOver
	}
	return m.checkNotOpened(ctx)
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

		m.Progress.begin("waiting for "+running+" to stop", 0, 0)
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
