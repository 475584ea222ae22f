package objstore

import (
	"context"
	"errors"
)

const (
	// listAfter is how many objects an Inventory asks for one by one, before it lists its folders.
	listAfter = 8
	// absent is the size of a missing object.
	absent = -1
)

// Inventory checks with few requests that many objects exist. It remembers what it has seen, and is not safe for
// concurrent use.
type Inventory struct {
	store    Store
	unlisted []string         // folders
	listed   map[string]int64 // sizes by plain location
	asked    map[string]int64
}

// NewInventory returns an inventory for objects of which most lie below some folders. It sends no request.
func NewInventory(store Store, folders ...string) *Inventory {
	return &Inventory{store: store, unlisted: folders, listed: map[string]int64{}, asked: map[string]int64{}}
}

// Has reports whether an object exists with a size. A failure of the store is an error.
func (in *Inventory) Has(ctx context.Context, location string, size int64) (bool, error) {
	for len(in.asked) >= listAfter && len(in.unlisted) > 0 {
		err := in.store.List(ctx, in.unlisted[0], func(o Object) error {
			in.listed[Plain(o.Location)] = o.Size
			return nil
		})
		if err != nil {
			return false, err
		}
		in.unlisted = in.unlisted[1:]
	}

	key := Plain(location)
	if listed, ok := in.listed[key]; ok && listed == size {
		return true, nil
	}
	if asked, ok := in.asked[key]; ok {
		return asked == size, nil
	}

	// The listing may be older than the object, so it does not prove a loss.
	actual, err := in.store.Size(ctx, location)
	if errors.Is(err, ErrNotFound) {
		actual = absent
	} else if err != nil {
		return false, err
	}
	in.asked[key] = actual
	return actual == size, nil
}
