package storetest

import (
	"context"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Lagging is a store that also lists deleted objects, as Garage does while one of its nodes is behind.
type Lagging struct {
	objstore.Store
	Deleted []objstore.Object
}

// List implements objstore.Store.
func (l Lagging) List(ctx context.Context, folder string, each func(objstore.Object) error) error {
	for _, o := range l.Deleted {
		if !strings.HasPrefix(o.Location, folder) {
			continue
		}
		if err := each(o); err != nil {
			return err
		}
	}
	return l.Store.List(ctx, folder, each)
}
