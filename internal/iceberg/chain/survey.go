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
	// Skipped means that there are damaged versions after Newest.
	Skipped bool
	// Past has the versions before Newest, oldest first and without their times. It is empty with an external catalog.
	Past []Past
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
	case err == nil:
		return Survey{Newest: current, Past: c.below(numbers, current.Number)}, nil
	}
	return Survey{Newest: current}, err
}

func (c *Chain) below(numbers []int64, newest int64) (past []Past) {
	for _, n := range numbers {
		if n < newest {
			past = append(past, Past{Location: c.location(n), Number: n})
		}
	}
	return past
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
		s := Survey{Newest: v, Broken: broken, Skipped: n < v.Number, Past: c.below(numbers, n)}
		return s, c.verifyTopic(v.Metadata)
	}
	return Survey{}, fmt.Errorf("%w: no version in %s is readable: restore that folder, or move it away",
		ErrCorrupt, c.folder())
}
