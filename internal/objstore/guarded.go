package objstore

import (
	"context"
	"io"
)

// Guard returns a store that calls verify before each request, and fails if that does. writing is set if an object is
// to be stored.
func Guard(s Store, verify func(ctx context.Context, writing bool, locations ...string) error) Store {
	return guarded{s, verify}
}

type guarded struct {
	store  Store
	verify func(ctx context.Context, writing bool, locations ...string) error
}

func (g guarded) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	if err := g.verify(ctx, false, location); err != nil {
		return err
	}
	return g.store.ReadRange(ctx, location, p, off)
}

func (g guarded) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	if err := g.verify(ctx, false, location); err != nil {
		return nil, err
	}
	return g.store.OpenRange(ctx, location, off, length)
}

func (g guarded) Read(ctx context.Context, location string) ([]byte, error) {
	if err := g.verify(ctx, false, location); err != nil {
		return nil, err
	}
	return g.store.Read(ctx, location)
}

func (g guarded) Size(ctx context.Context, location string) (int64, error) {
	if err := g.verify(ctx, false, location); err != nil {
		return 0, err
	}
	return g.store.Size(ctx, location)
}

func (g guarded) Put(ctx context.Context, location string, body io.Reader) error {
	if err := g.verify(ctx, true, location); err != nil {
		return err
	}
	return g.store.Put(ctx, location, body)
}

func (g guarded) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	if err := g.verify(ctx, true, location); err != nil {
		return err
	}
	return g.store.PutIfAbsent(ctx, location, body)
}

func (g guarded) List(ctx context.Context, folder string, each func(Object) error) error {
	if err := g.verify(ctx, false, folder); err != nil {
		return err
	}
	return g.store.List(ctx, folder, each)
}

func (g guarded) Folders(ctx context.Context, folder string) ([]string, error) {
	if err := g.verify(ctx, false, folder); err != nil {
		return nil, err
	}
	return g.store.Folders(ctx, folder)
}

func (g guarded) Clear(ctx context.Context, folder string) error {
	if err := g.verify(ctx, false, folder); err != nil {
		return err
	}
	return g.store.Clear(ctx, folder)
}

func (g guarded) Delete(ctx context.Context, locations []string) error {
	if err := g.verify(ctx, false, locations...); err != nil {
		return err
	}
	return g.store.Delete(ctx, locations)
}
