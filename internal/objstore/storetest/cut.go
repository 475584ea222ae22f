// Package storetest provides stores for tests: wrappers that record requests or inject failures, and a real S3 server.
package storetest

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/korvet-io/korvet/internal/objstore"
)

// ErrCut is the error of a store that has been cut off.
var ErrCut = errors.New("the store is cut off")

// How selects the fate of the operation at which a Cut fails.
type How int

const (
	// Before means that the operation has no effect.
	Before How = iota
	// After means that the operation takes effect, but its response is lost.
	After
)

// Cut simulates the crash of a process: from a chosen operation on, every operation fails. It is safe for concurrent
// use.
type Cut struct {
	objstore.Store

	mu     sync.Mutex
	passed int
	limit  int // -1: none
	how    How
	dead   bool
	died   func()
}

// NewCut wraps a store, at first without a limit.
func NewCut(s objstore.Store) *Cut { return &Cut{Store: s, limit: -1} }

// Limit revives the store and lets n more operations pass, or all if n is negative. The next operation fails as how
// selects, and calls died unless that is nil. All later ones return ErrCut.
func (c *Cut) Limit(n int, how How, died func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passed, c.limit = 0, n
	c.how = how
	c.dead, c.died = false, died
}

// Passed returns the number of operations that were let through since the last Limit.
func (c *Cut) Passed() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.passed
}

// Dead reports whether the store has been cut off.
func (c *Cut) Dead() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead
}

// do runs an operation unless the limit is reached.
func (c *Cut) do(operation func() error) error {
	c.mu.Lock()
	if c.dead {
		c.mu.Unlock()
		return ErrCut
	}
	if c.limit < 0 || c.passed < c.limit {
		c.passed++
		c.mu.Unlock()
		return operation()
	}
	c.dead = true
	how, died := c.how, c.died
	c.mu.Unlock()
	if how == After {
		_ = operation() // the response is lost
	}
	if died != nil {
		died()
	}
	return ErrCut
}

// Put implements objstore.Store.
func (c *Cut) Put(ctx context.Context, location string, body io.Reader) error {
	return c.do(func() error { return c.Store.Put(ctx, location, body) })
}

// PutIfAbsent implements objstore.Store.
func (c *Cut) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return c.do(func() error { return c.Store.PutIfAbsent(ctx, location, body) })
}

// ReadRange implements objstore.Store.
func (c *Cut) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	return c.do(func() error { return c.Store.ReadRange(ctx, location, p, off) })
}

// Read implements objstore.Store.
func (c *Cut) Read(ctx context.Context, location string) (data []byte, err error) {
	err = c.do(func() error {
		data, err = c.Store.Read(ctx, location)
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// Size implements objstore.Store.
func (c *Cut) Size(ctx context.Context, location string) (size int64, err error) {
	err = c.do(func() error {
		size, err = c.Store.Size(ctx, location)
		return err
	})
	return size, err
}

// List implements objstore.Store.
func (c *Cut) List(ctx context.Context, folder string, each func(objstore.Object) error) error {
	return c.do(func() error { return c.Store.List(ctx, folder, each) })
}

// Folders implements objstore.Store.
func (c *Cut) Folders(ctx context.Context, folder string) (names []string, err error) {
	err = c.do(func() error {
		names, err = c.Store.Folders(ctx, folder)
		return err
	})
	return names, err
}

// Delete implements objstore.Store.
func (c *Cut) Delete(ctx context.Context, locations []string) error {
	return c.do(func() error { return c.Store.Delete(ctx, locations) })
}

// Clear implements objstore.Store.
func (c *Cut) Clear(ctx context.Context, folder string) error {
	return c.do(func() error { return c.Store.Clear(ctx, folder) })
}
