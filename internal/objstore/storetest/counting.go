package storetest

import (
	"context"
	"io"
	"sync"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Request is one recorded operation on a store.
type Request struct {
	Operation string // put, put-if-absent, range, read, size, list, folders, clear or delete
	Location  string // the first one, for delete
	Off       int64  // for range
	Bytes     int    // for range, read and put-if-absent
	Objects   int    // for delete
	Failed    bool
}

// Counting is a store that records its requests. It is safe for concurrent use.
type Counting struct {
	objstore.Store

	mu       sync.Mutex
	requests []Request
}

// NewCounting wraps a store.
func NewCounting(s objstore.Store) *Counting { return &Counting{Store: s} }

// Take returns the requests since the last Take, in the order in which they completed.
func (c *Counting) Take() []Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	requests := c.requests
	c.requests = nil
	return requests
}

// Count returns the number of requests of each operation since the last Take, without resetting them.
func (c *Counting) Count() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := map[string]int{}
	for _, a := range c.requests {
		counts[a.Operation]++
	}
	return counts
}

func (c *Counting) record(a Request, err error) {
	a.Failed = err != nil
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, a)
}

// Put implements objstore.Store.
func (c *Counting) Put(ctx context.Context, location string, body io.Reader) error {
	err := c.Store.Put(ctx, location, body)
	c.record(Request{Operation: "put", Location: location}, err)
	return err
}

// PutIfAbsent implements objstore.Store.
func (c *Counting) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	err := c.Store.PutIfAbsent(ctx, location, body)
	c.record(Request{Operation: "put-if-absent", Location: location, Bytes: len(body)}, err)
	return err
}

// ReadRange implements objstore.Store.
func (c *Counting) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	err := c.Store.ReadRange(ctx, location, p, off)
	c.record(Request{Operation: "range", Location: location, Off: off, Bytes: len(p)}, err)
	return err
}

// OpenRange implements objstore.Store.
func (c *Counting) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	body, err := c.Store.OpenRange(ctx, location, off, length)
	c.record(Request{Operation: "range", Location: location, Off: off, Bytes: int(length)}, err)
	return body, err
}

// Read implements objstore.Store.
func (c *Counting) Read(ctx context.Context, location string) ([]byte, error) {
	data, err := c.Store.Read(ctx, location)
	c.record(Request{Operation: "read", Location: location, Bytes: len(data)}, err)
	return data, err
}

// Size implements objstore.Store.
func (c *Counting) Size(ctx context.Context, location string) (int64, error) {
	size, err := c.Store.Size(ctx, location)
	c.record(Request{Operation: "size", Location: location}, err)
	return size, err
}

// List implements objstore.Store.
func (c *Counting) List(ctx context.Context, folder string, each func(objstore.Object) error) error {
	err := c.Store.List(ctx, folder, each)
	c.record(Request{Operation: "list", Location: folder}, err)
	return err
}

// Folders implements objstore.Store.
func (c *Counting) Folders(ctx context.Context, folder string) ([]string, error) {
	names, err := c.Store.Folders(ctx, folder)
	c.record(Request{Operation: "folders", Location: folder}, err)
	return names, err
}

// Clear implements objstore.Store.
func (c *Counting) Clear(ctx context.Context, folder string) error {
	err := c.Store.Clear(ctx, folder)
	c.record(Request{Operation: "clear", Location: folder}, err)
	return err
}

// Delete implements objstore.Store.
func (c *Counting) Delete(ctx context.Context, locations []string) error {
	err := c.Store.Delete(ctx, locations)
	a := Request{Operation: "delete", Objects: len(locations)}
	if len(locations) > 0 {
		a.Location = locations[0]
	}
	c.record(a, err)
	return err
}
