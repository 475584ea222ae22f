package objstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// ErrUndeletable means that the store refused to delete some objects, because of a retention lock or a policy for
// example, and that all other objects are deleted. Trying again soon will not help, so callers should continue with
// their other work.
var ErrUndeletable = errors.New("the store refuses to delete an object")

// deleteBatch is how many listed objects are collected before they are deleted.
const deleteBatch = 1000

// Failures collects the errors of many deletions in bounded memory. It is safe for concurrent use.
type Failures struct {
	mu    sync.Mutex
	first error // an outage takes precedence over ErrUndeletable
	count int
}

// Add records an error, unless it is nil.
func (f *Failures) Add(err error) {
	if err == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count++
	moreSerious := errors.Is(f.first, ErrUndeletable) && !errors.Is(err, ErrUndeletable)
	if f.first == nil || moreSerious {
		f.first = err
	}
}

// Err returns one error for all. It is ErrUndeletable only if all of them were.
func (f *Failures) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.count > 1 {
		return fmt.Errorf("%w (one of %d failures)", f.first, f.count)
	}
	return f.first
}

func undeletable(err error) error { return fmt.Errorf("%w: %w", ErrUndeletable, err) }

// DeleteListed deletes the objects below a folder for which selected returns true, in batches. It continues after
// ErrUndeletable.
func DeleteListed(ctx context.Context, s Store, folder string, selected func(Object) bool) error {
	var batch []string
	var failures Failures
	flush := func() error {
		err := s.Delete(ctx, batch)
		batch = batch[:0]
		if errors.Is(err, ErrUndeletable) {
			failures.Add(err)
			return nil
		}
		return err
	}
	failures.Add(s.List(ctx, folder, func(o Object) error {
		if selected(o) {
			batch = append(batch, o.Location)
		}
		if len(batch) < deleteBatch {
			return nil
		}
		return flush()
	}))
	failures.Add(flush())
	return failures.Err()
}
