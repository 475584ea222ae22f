package chain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/objstore"
)

// No version may be written below an existing one. Readers count up, so they would pass from the last such version to
// the existing one, which lacks those commits. The put-if-absent cannot ensure this, because it succeeds in any gap.

// ErrGap means that a missing version hides later ones. Nothing was written.
var ErrGap = fmt.Errorf("%w", ErrCorrupt)

func (c *Chain) gapAfter(number int64) error {
	return fmt.Errorf("%w: %s is missing, but later versions exist: run 'korvet tables repair'",
		ErrGap, c.location(number+1))
}

// CheckHighest returns ErrGap if there are versions behind a gap after base. Its other errors match ErrConflict.
//
// Commits leave no gaps, so one listing holds for all later versions. The folder is listed again only for a base below
// the highest version that this process has listed or written.
func (c *Chain) CheckHighest(ctx context.Context, base *Version) error {
	known := c.highest.Load()
	if c.Catalog != nil || (known > 0 && base.Number >= known) {
		return nil
	}
	if known > 0 { // Usually another commit of this process has overtaken base, which needs no listing.
		if overtaken, err := c.hasNext(ctx, base); err != nil || overtaken {
			return err
		}
	}

	highest, err := c.findHighest(ctx, base.Number)
	if err != nil {
		return fmt.Errorf("commit to table: %w: %w", ErrConflict, err)
	}
	c.highest.Store(highest)
	if highest == base.Number {
		return nil
	}
	if overtaken, err := c.hasNext(ctx, base); err != nil || overtaken {
		return err
	}

	// A repair has committed behind the gap, and Redis has missed or forgotten that.
	if hinted := c.readHintFile(ctx); hinted > base.Number+1 {
		_ = c.Hint.Store(ctx, c.Location, hinted)
		return ErrConflict
	}
	return c.gapAfter(base.Number)
}

// hasNext reports whether the version after base exists. An error matches ErrConflict, because nothing was sent.
func (c *Chain) hasNext(ctx context.Context, base *Version) (bool, error) {
	_, err := c.Store.Size(ctx, c.location(base.Number+1))
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return false, fmt.Errorf("commit to table: %w: %w", ErrConflict, err)
	}
	return err == nil, nil
}

// findHighest returns the highest number of an existing version, or floor if none is above that.
func (c *Chain) findHighest(ctx context.Context, floor int64) (int64, error) {
	numbers, err := c.listNumbers(ctx)
	if err != nil {
		return 0, fmt.Errorf("list table's metadata: %w", err)
	}

	for _, n := range slices.Backward(numbers) {
		if n <= floor {
			break
		}
		_, err := c.Store.Size(ctx, c.location(n)) // a listing may show deleted files
		if !errors.Is(err, objstore.ErrNotFound) {
			return n, err
		}
	}
	return floor, nil
}

// RemoveBeforeGap deletes the metadata files that a gap separates from current, so that no outdated hint leads a reader
// to them. The table's history must begin behind the gap.
func (c *Chain) RemoveBeforeGap(ctx context.Context, current *Version) error {
	if c.Catalog != nil {
		return nil
	}
	past, err := c.Past(ctx, current)
	if err != nil {
		return err
	}

	for n := current.Number - 1; len(past) > 0 && past[len(past)-1].Number == n; n-- {
		past = past[:len(past)-1]
	}
	return c.Remove(ctx, past)
}
