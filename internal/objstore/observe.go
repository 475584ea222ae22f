package objstore

import (
	"context"
	"errors"
	"io"
	"time"
)

// Observer receives each request to a store, for metrics. It must not block.
type Observer interface {
	// StoreRequest reports a read, write, list, size or delete operation. bytes counts the objects' content, and kind
	// is the Kind of its error.
	StoreRequest(operation string, bytes int64, took time.Duration, kind string)
}

// Observe returns a store that reports its requests to an observer.
func Observe(s Store, o Observer) Store { return &observed{Store: s, observer: o, now: time.Now} }

type observed struct {
	Store
	observer Observer
	now      func() time.Time
}

func (o *observed) report(operation string, bytes int64, began time.Time, err error) {
	if errors.Is(err, ErrFormerStore) { // says nothing about the present store
		return
	}
	o.observer.StoreRequest(operation, bytes, o.now().Sub(began), Kind(err))
}

// Kind returns the metric label of an error, or "" for nil.
func Kind(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, ErrNotFound):
		return "not_found"
	case errors.Is(err, ErrExists):
		return "exists"
	case errors.Is(err, ErrDenied):
		return "denied"
	case errors.Is(err, ErrFull):
		return "full"
	case errors.Is(err, ErrShort):
		return "short"
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	}
	return "failed"
}

func (o *observed) Put(ctx context.Context, location string, body io.Reader) error {
	began, counted := o.now(), &countingReader{r: body}
	err := o.Store.Put(ctx, location, counted)

	outcome := err
	if counted.failed { // the caller could not supply the body, which says nothing about the store
		outcome = context.Canceled
	}
	o.report("write", counted.n, began, outcome)
	return err
}

func (o *observed) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	began := o.now()
	err := o.Store.PutIfAbsent(ctx, location, body)
	o.report("write", int64(len(body)), began, err)
	return err
}

func (o *observed) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	began := o.now()
	err := o.Store.ReadRange(ctx, location, p, off)
	n := int64(len(p))
	if err != nil {
		n = 0
	}
	o.report("read", n, began, err)
	return err
}

// OpenRange reports the time until the response begins, because the caller sets the pace from then on.
func (o *observed) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	began := o.now()
	body, err := o.Store.OpenRange(ctx, location, off, length)
	if err != nil {
		length = 0
	}
	o.report("read", length, began, err)
	return body, err
}

func (o *observed) Read(ctx context.Context, location string) ([]byte, error) {
	began := o.now()
	data, err := o.Store.Read(ctx, location)
	o.report("read", int64(len(data)), began, err)
	return data, err
}

func (o *observed) Size(ctx context.Context, location string) (int64, error) {
	began := o.now()
	size, err := o.Store.Size(ctx, location)
	o.report("size", 0, began, err)
	return size, err
}

func (o *observed) List(ctx context.Context, folder string, each func(Object) error) error {
	began := o.now()
	var stopped error
	err := o.Store.List(ctx, folder, func(object Object) error {
		stopped = each(object)
		return stopped
	})
	if stopped != nil { // the caller ended the listing, so the store did not fail
		o.report("list", 0, began, nil)
	} else {
		o.report("list", 0, began, err)
	}
	return err
}

func (o *observed) Folders(ctx context.Context, folder string) ([]string, error) {
	began := o.now()
	names, err := o.Store.Folders(ctx, folder)
	o.report("list", 0, began, err)
	return names, err
}

func (o *observed) Clear(ctx context.Context, folder string) error {
	began := o.now()
	err := o.Store.Clear(ctx, folder)
	o.report("delete", 0, began, err)
	return err
}

func (o *observed) Delete(ctx context.Context, locations []string) error {
	if len(locations) == 0 {
		return nil
	}
	began := o.now()
	err := o.Store.Delete(ctx, locations)
	o.report("delete", 0, began, err)
	return err
}

type countingReader struct {
	r      io.Reader
	n      int64
	failed bool
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	if err != nil && err != io.EOF {
		c.failed = true
	}
	return n, err
}
