package tiermove

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// This file claims the two stores for one run of a move.

// begin starts the move or takes it over, and records that in both stores.
func (m *Mover) begin(ctx context.Context) (err error) {
	m.move, err = m.findMove(ctx)
	if err != nil {
		return err
	}

	if m.move == nil {
		m.move, err = m.newMove(ctx)
		if err != nil {
			return err
		}
	}
	hasCopy, err := m.checkTarget(ctx)
	if err != nil {
		return err
	}

	m.planner = tablecopy.NewPlanner(m.Source, m.Target.Folder)
	m.copier = &tablecopy.Copier{
		Source: m.Source, Target: m.Target, Progress: &m.Progress, CheckRun: m.checkRun, CheckOwner: m.checkOwner,
	}
	if err := m.takeOver(ctx); err != nil || hasCopy {
		return err
	}
	return m.Target.Write(ctx, movestate.Arriving, m.move)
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

	object, err := m.Source.AnyObject(ctx)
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
func (m *Mover) checkTarget(ctx context.Context) (hasCopy bool, _ error) {
	arriving, err := m.Target.Read(ctx, movestate.Arriving)
	if err != nil {
		return false, err
	}
	if arriving != nil && arriving.ID == m.move.ID {
		return true, m.checkNotOpened(ctx)
	}

	// The real target of a closed source may be in use, and newer than a second copy would be.
	closed, err := m.Source.Read(ctx, movestate.Closed)
	if err != nil {
		return false, err
	}
	if closed != nil {
		return false, fmt.Errorf("%s does not hold the copy that the tier has moved to: check its settings or its mount",
			m.Target.Folder)
	}

	object, err := m.Target.AnyObject(ctx)
	if object != "" {
		return false, fmt.Errorf("the target is not empty, so a cluster may be using it: it has %q", object)
	}
	return false, err
}

func (m *Mover) checkNotOpened(ctx context.Context) error {
	opened, err := m.Target.Read(ctx, movestate.Opened)
	if opened != nil {
		return errFinished
	}
	return err
}

// takeOver stops earlier runs. It writes to the source, so that it also works if the target is full or lost.
func (m *Mover) takeOver(ctx context.Context) error {
	m.move.Run = rand.Text()
	return m.Source.Write(ctx, movestate.Leaving, m.move)
}

// checkRun fails if another run has taken the move over, or if an empty directory has replaced the source.
func (m *Mover) checkRun(ctx context.Context) error {
	leaving, err := m.Source.Read(ctx, movestate.Leaving)
	if err == nil && (leaving == nil || leaving.Run != m.move.Run) {
		return errTakenOver
	}
	return err
}

// checkOwner precedes every deletion and decision. It is checkRun, and also needs the unfinished copy in the target.
func (m *Mover) checkOwner(ctx context.Context) error {
	if err := m.checkRun(ctx); err != nil {
		return err
	}

	hasCopy, err := m.checkTarget(ctx)
	if err == nil && !hasCopy {
		return fmt.Errorf("%s holds no copy: check its settings or its mount", m.Target.Folder)
	}
	return err
}
