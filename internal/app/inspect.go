package app

import (
	"context"

	"github.com/korvet-io/korvet/internal/admin/inspect"
	"github.com/korvet-io/korvet/internal/config"
)

// Inspector opens the sources for korvet tables: the store, and Redis if redis is true. closeAll closes the
// connections.
func Inspector(
	ctx context.Context, c *config.Config, version string, redis bool,
) (s *inspect.Source, closeAll func(), err error) {
	open := OpenTables
	if redis {
		open = OpenStorage
	}
	o, err := open(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	s = &inspect.Source{Settings: o.Settings, Store: o.Store, MaxValueBytes: int(c.Broker.MaxBatchDecompressedBytes)}
	if redis {
		s.Metadata, s.Messages, s.StaleReason = o.Metadata(version), o.Messages, o.staleReason
	}
	return s, o.Close, nil
}
