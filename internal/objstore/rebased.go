package objstore

import (
	"context"
	"io"
	"strings"
)

// Rebase returns a store that shows the objects of the folder actual as those of the folder shown. It reaches nothing
// outside actual.
func Rebase(s Store, shown, actual string) Store { return rebased{s, shown, actual} }

type rebased struct {
	store         Store
	shown, actual string
}

func (r rebased) at(location string) string { return r.actual + strings.TrimPrefix(location, r.shown) }

func (r rebased) Put(ctx context.Context, location string, body io.Reader) error {
	return r.store.Put(ctx, r.at(location), body)
}

func (r rebased) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return r.store.PutIfAbsent(ctx, r.at(location), body)
}

func (r rebased) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	return r.store.ReadRange(ctx, r.at(location), p, off)
}

func (r rebased) OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error) {
	return r.store.OpenRange(ctx, r.at(location), off, length)
}

func (r rebased) Read(ctx context.Context, location string) ([]byte, error) {
	return r.store.Read(ctx, r.at(location))
}

func (r rebased) Size(ctx context.Context, location string) (int64, error) {
	return r.store.Size(ctx, r.at(location))
}

func (r rebased) List(ctx context.Context, folder string, each func(Object) error) error {
	return r.store.List(ctx, r.at(folder), func(o Object) error {
		o.Location = r.shown + strings.TrimPrefix(o.Location, r.actual)
		return each(o)
	})
}

func (r rebased) Folders(ctx context.Context, folder string) ([]string, error) {
	return r.store.Folders(ctx, r.at(folder))
}

func (r rebased) Clear(ctx context.Context, folder string) error {
	return r.store.Clear(ctx, r.at(folder))
}

func (r rebased) Delete(ctx context.Context, locations []string) error {
	actual := make([]string, len(locations))
	for i, location := range locations {
		actual[i] = r.at(location)
	}
	return r.store.Delete(ctx, actual)
}
