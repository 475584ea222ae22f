package inspect

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// StoredBytes returns the space that the table at a location takes. It lists the table's folders, because no manifest
// names all that is in them: the files of older snapshots, metadata, the live table's files and orphans.
func StoredBytes(ctx context.Context, store objstore.Store, location string) (bytes int64, _ error) {
	for _, folder := range []string{location, manifest.HiddenFolder(location)} {
		err := store.List(ctx, folder+"/", func(o objstore.Object) error {
			bytes += o.Size
			return nil
		})
		if err != nil {
			return 0, fmt.Errorf("measure the table's files: %w", err)
		}
	}
	return bytes, nil
}

// addStoredBytes measures the tables that it can in half of the remaining time, so that a huge one cannot fail a report.
func (s *Source) addStoredBytes(ctx context.Context, list []*Table) {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}

	var listing errgroup.Group
	listing.SetLimit(remote.ConcurrentReads)
	for _, t := range list {
		if t.Location == "" {
			continue
		}
		listing.Go(func() error {
			if bytes, err := StoredBytes(ctx, s.Store, t.Location); err == nil {
				t.StoredBytes = &bytes
			}
			return nil
		})
	}
	_ = listing.Wait() // A failure leaves the size unknown.
}
