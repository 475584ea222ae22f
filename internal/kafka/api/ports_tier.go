package api

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Tier is what requests for tiered topics need. It is called for no other topic, and is safe for concurrent use.
type Tier interface {
	// CreateTables creates the empty tables of new topics. It gives up after a short time and leaves the rest to the
	// storage worker.
	CreateTables(ctx context.Context, topics []*metadata.Topic)
	// Admit delays a write of cost bytes while its shard is short of memory, for a few seconds after its request was received
	// at most. done must be called when the write has ended.
	Admit(ctx context.Context, ref partition.Ref, received time.Time, cost int64) (done func())
}
