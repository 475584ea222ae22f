package chain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Survey is a chain from which an incomplete file copy may have left out any version.
type Survey struct {
	// Newest is the newest readable version. A commit on it follows all existing versions, including damaged ones.
	Newest *Version
	// Broken is the metadata file that keeps Current from returning Newest, because it is missing or damaged, or "".
	Broken string
}

// Survey finds the newest version without trusting the hints. It lists the metadata folder.
func (c *Chain) Survey(ctx context.Context) (Survey, error) {
	if c.Catalog != nil {
		current, err := c.Current(ctx)
		return Survey{Newest: current}, err
	}

	// The listing comes first, so that a concurrent commit cannot look like a version behind a gap.
	numbers, err := c.listNumbers(ctx)
	if err != nil {
		return Survey{}, fmt.Errorf("list table's metadata: %w", err)
	}

	current, err := c.Current(ctx)
	switch {
	case len(numbers) == 0:
	case errors.Is(err, ErrCorrupt):
		return c.newestReadable(ctx, numbers, c.location(slices.Max(numbers)))
	case err == nil && current.Number < slices.Max(numbers):
		return c.newestReadable(ctx, numbers, c.location(current.Number+1))
	}
	return Survey{Newest: current}, err
}

// listNumbers returns the numbers of the listed metadata files, in ascending order.
func (c *Chain) listNumbers(ctx context.Context) (numbers []int64, err error) {
	err = c.Store.List(ctx, c.folder(), func(o objstore.Object) error {
		if n, ok := c.numberOf(o.Location); ok {
			numbers = append(numbers, n)
		}
		return nil
	})
	slices.Sort(numbers)
	return numbers, err
}

func (c *Chain) newestReadable(ctx context.Context, numbers []int64, broken string) (Survey, error) {
	for _, n := range slices.Backward(numbers) {
		v, err := c.At(ctx, c.location(n))
		if errors.Is(err, ErrCorrupt) || errors.Is(err, objstore.ErrNotFound) {
			continue
		}
		if err != nil {
			return Survey{}, err
		}

		v.Number = slices.Max(numbers)
		v.read = c.Now()
		return Survey{Newest: v, Broken: broken}, c.verifyTopic(v.Metadata)
	}
	return Survey{}, fmt.Errorf("%w: no version in %s is readable: restore that folder, or move it away",
		ErrCorrupt, c.folder())
}
