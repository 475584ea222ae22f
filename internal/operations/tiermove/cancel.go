package tiermove

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// ErrCopyRemains means that a move was canceled, but that its copy could not be deleted.
var ErrCopyRemains = errors.New("the move is canceled, but you must delete any copy yourself")

// Cancel gives an unfinished move up: the source stays the cluster's store, and the copy is deleted.
func (m *Mover) Cancel(ctx context.Context) (err error) {
	m.move, err = m.findMove(ctx)
	if err != nil {
		return err
	}
	if m.move == nil { // The settings may name the target by mistake.
		_, err := m.Source.Check(ctx)
		return err
	}

	if err := m.takeOver(ctx); err != nil {
		return err
	}
	if err := m.reopenSource(ctx); err != nil {
		return err
	}

	// A target that has failed for good must not prevent a move to another one.
	errCopy := m.deleteCopy(ctx)
	if err := m.Source.Remove(ctx, movestate.Leaving); err != nil {
		return err
	}
	if errCopy != nil {
		return fmt.Errorf("%w: %w", ErrCopyRemains, errCopy)
	}
	return nil
}

// reopenSource takes the step Closed back. Only the target can show that it has not been opened since.
func (m *Mover) reopenSource(ctx context.Context) error {
	closed, err := m.Source.Read(ctx, movestate.Closed)
	if closed == nil {
		return err
	}

	if err := m.checkOwner(ctx); err != nil {
		return err
	}
	return m.Source.Remove(ctx, movestate.Closed)
}

func (m *Mover) deleteCopy(ctx context.Context) error {
	if err := m.checkOwner(ctx); err != nil {
		return err
	}
	return tablecopy.DeleteCopy(ctx, m.Target)
}
