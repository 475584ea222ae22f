package tablecopy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
)

var (
	// ErrNotEmpty is a target that a cluster may be using.
	ErrNotEmpty = errors.New("the store is not empty")
	// ErrMissing is a file that the source of a TierImport lacks.
	ErrMissing = errors.New("a file is missing")
)

// TierImport makes a tier from a copy of one, such as a backup or a renamed directory. The target records it as a move,
// so that a tiermove.Follower keeps the processes away from the original. The source is only read.
type TierImport struct {
	// Source shows the copy at the original's folder, by which its tables refer to their files.
	Source, Target movestate.Place
	Earlier        []string // the folders from which the original had moved
	// ID is the same for all attempts that may replace each other's result.
	ID string
	CopyOptions
	Progress *Progress
}

func (i *TierImport) move() *movestate.Move {
	former := append(slices.Clip(i.Earlier), i.Source.Folder)
	return &movestate.Move{ID: i.ID, Former: former, To: i.Target.Folder, Imported: true}
}

// CheckTarget returns ErrNotEmpty unless the target is empty, or holds an import that no process can have used.
func (i *TierImport) CheckTarget(ctx context.Context) error {
	arriving, err := i.Target.Read(ctx, movestate.Arriving)
	if err != nil {
		return err
	}
	opened, err := i.Target.Read(ctx, movestate.Opened)
	if err != nil {
		return err
	}
	if arriving != nil && arriving.Imported && (opened == nil || arriving.ID == i.ID) {
		return nil
	}

	object, err := i.Target.AnyObject(ctx)
	if object != "" {
		return fmt.Errorf("%w: it has %q", ErrNotEmpty, object)
	}
	return err
}

// Run copies the tier, and opens the target. It returns the names of the files that AllowGaps has left out.
func (i *TierImport) Run(ctx context.Context) (gaps []string, _ error) {
	if err := i.claimTarget(ctx); err != nil {
		return nil, err
	}

	i.Progress.Begin("reading the tables", 0, 0)
	p, err := NewPlanner(i.Source, i.Target.Folder).Plan(ctx, true)
	if err != nil {
		return nil, err
	}

	p.waiveOldSnapshots()
	c := &Copier{
		Source: i.Source, Target: i.Target, Progress: i.Progress, CopyOptions: i.CopyOptions,
		CheckRun: i.checkOwner, CheckOwner: i.checkOwner,
	}
	if err := c.Mirror(ctx, p); err != nil {
		return nil, err
	}
	if err := p.checkComplete(i.AllowGaps); err != nil {
		return nil, err
	}
	if err := i.checkOwner(ctx); err != nil {
		return nil, err
	}
	return p.missing(func(f *file) bool { return !f.waived }), i.Target.Write(ctx, movestate.Opened, i.move())
}

func (i *TierImport) claimTarget(ctx context.Context) error {
	if err := i.CheckTarget(ctx); err != nil {
		return err
	}
	if err := i.Target.Remove(ctx, movestate.Opened); err != nil {
		return err
	}
	return i.Target.Write(ctx, movestate.Arriving, i.move())
}

// checkOwner keeps two imports from both succeeding, after which two clusters would share the target.
func (i *TierImport) checkOwner(ctx context.Context) error {
	arriving, err := i.Target.Read(ctx, movestate.Arriving)
	if err == nil && (arriving == nil || arriving.ID != i.ID) {
		return fmt.Errorf("another restore has taken %s over", i.Target.Folder)
	}
	return err
}

// Redirect points a copy of the original's Redis at the target. No process then starts on it with another store.
func (i *TierImport) Redirect(ctx context.Context, redis *metadata.Restorer) error {
	former := i.move().Former
	return redis.RecordMove(ctx, metadata.TierMove{Number: len(former), From: i.Source.Folder, To: i.Target.Folder}, former)
}
