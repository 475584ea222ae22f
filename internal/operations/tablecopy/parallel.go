package tablecopy

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// filesAtOnce is how many files are read or copied at a time. Each takes up to 32 MiB of buffers.
const filesAtOnce = 8

// ForEach calls do for several items at a time, until it fails.
func ForEach[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(filesAtOnce)
	for _, item := range items {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return do(ctx, item)
		})
	}
	return group.Wait()
}
