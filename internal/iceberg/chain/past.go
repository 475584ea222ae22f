package chain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Keep is how long a metadata file is kept after it was superseded. This keeps a paused committer from reusing its
// number, and gives queries that started on it time to finish.
const Keep = keep

// Past is a superseded version.
type Past struct {
	Location string
	Number   int64     // 0 if an external catalog does not number its files
	Followed time.Time // when the next version was written
}

// Past lists the existing versions before current, oldest first. It may return ErrElsewhere. It returns ErrGap if
// the version after current is missing while later ones exist, because the files that those refer to must not be
// deleted.
func (c *Chain) Past(ctx context.Context, current *Version) ([]Past, error) {
	if c.Catalog != nil {
		return c.pastExternal(ctx, current)
	}
	written := map[int64]time.Time{}
	err := c.Store.List(ctx, c.folder(), func(o objstore.Object) error {
		if n, ok := c.numberOf(o.Location); ok {
			written[n] = o.Modified
		}
		return nil
	})
	if err == nil && len(written) == 0 {
		err = ErrNoTable
	}
	if err != nil {
		return nil, fmt.Errorf("list table's metadata: %w", err)
	}
	if err := c.checkNoGap(ctx, current, written); err != nil {
		return nil, err
	}
	var past []Past
	numbers := slices.Sorted(maps.Keys(written))
	for i, n := range numbers {
		if n >= current.Number || i+1 == len(numbers) {
			break
		}
		past = append(past, Past{Location: c.location(n), Number: n, Followed: written[numbers[i+1]]})
	}
	return past, nil
}

// Old returns the oldest past versions that may be deleted, at most limit. Each was superseded more than Keep ago, and
// at least newer past versions come after it.
func (c *Chain) Old(past []Past, newer, limit int) []Past {
	for i, p := range past {
		if i == limit || len(past)-i <= newer || c.Now().Sub(p.Followed) <= keep {
			return past[:i]
		}
	}
	return past
}

// Unusable returns the oldest past versions that were superseded so long ago that no commit can build on them. Deleting
// them before Keep has passed fails only the queries that still read them.
func (c *Chain) Unusable(past []Past) []Past {
	const margin = 3 // for a committer that pauses after it has checked its base
	for i, p := range past {
		if c.Now().Sub(p.Followed) <= margin*maxAge {
			return past[:i]
		}
	}
	return past
}

// checkNoGap returns ErrGap if the version after current was deleted while later ones exist.
func (c *Chain) checkNoGap(ctx context.Context, current *Version, written map[int64]time.Time) error {
	next := current.Number + 1
	if _, exists := written[next]; exists || slices.Max(slices.Collect(maps.Keys(written))) < next {
		return nil
	}
	_, err := c.Store.Size(ctx, c.location(next)) // it may have been written during the listing
	if errors.Is(err, objstore.ErrNotFound) {
		err = c.gapAfter(current.Number)
	}
	return err
}

// LocationOf returns the location of a past version. It returns objstore.ErrNotFound if an external catalog's metadata
// log no longer lists the version.
func (c *Chain) LocationOf(ctx context.Context, number int64) (location string, err error) {
	if c.Catalog == nil {
		return c.location(number), nil
	}
	current, err := c.loadExternal(ctx)
	if err != nil {
		return "", err
	}
	for e := range current.Metadata.PreviousFiles() {
		if n, ok := leadingNumber(e.MetadataFile); ok && n == number {
			return e.MetadataFile, nil
		}
	}
	return "", fmt.Errorf("find version %d of the table: %w", number, objstore.ErrNotFound)
}

// At reads the version at a location. The result cannot be the base of a commit. It returns objstore.ErrNotFound if the
// file was deleted.
func (c *Chain) At(ctx context.Context, location string) (*Version, error) {
	raw, err := c.Store.Read(ctx, location)
	if err != nil {
		return nil, fmt.Errorf("read table's metadata: %w", err)
	}
	v := &Version{Location: location, Raw: raw}
	if n, ok := c.numberOf(location); ok {
		v.Number = n
	} else {
		v.Number, _ = leadingNumber(location)
	}
	v.Metadata, err = parse(v)
	if err != nil {
		return nil, err
	}
	return v, nil
}

// Remove deletes metadata files of past versions, oldest first. If the store refuses to delete one, the later ones must
// stay too: a reader without a hint would take the file before a gap for the current version. See Retained.
func (c *Chain) Remove(ctx context.Context, old []Past) error {
	for _, p := range old {
		err := c.Store.Delete(ctx, []string{p.Location})
		if errors.Is(err, objstore.ErrUndeletable) {
			c.retained.Store(new(old[len(old)-1].Location))
		}
		if err != nil {
			return fmt.Errorf("remove table's metadata: %w", err)
		}
	}
	return nil
}

// Retained returns how many of the first past versions Remove had to leave in the store. Only their metadata files
// remain. A new process does not know them, cleans up after them again, and finds their other files gone.
func (c *Chain) Retained(past []Past) int {
	newest := c.retained.Load()
	if newest == nil {
		return 0
	}
	return slices.IndexFunc(past, func(p Past) bool { return p.Location == *newest }) + 1
}

// IsOwnFile reports whether location is a numbered metadata file or the hint file. No version has to refer to these.
func (c *Chain) IsOwnFile(location string) bool {
	if location == c.hintFile() {
		return true
	}
	_, numbered := c.numberOf(location)
	return numbered && c.Catalog == nil
}

// IsPendingCommit reports whether a location is part of an unfinished commit on current, which the next commit may
// complete.
func (c *Chain) IsPendingCommit(current *Version, location string) bool {
	return strings.HasPrefix(location, objstore.BallotFolder(c.location(current.Number+1)))
}
