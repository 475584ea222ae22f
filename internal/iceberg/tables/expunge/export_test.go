package expunge

import (
	"context"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
)

var ErrNoCleanup = errNoCleanup

func (x Steps) MarkSweep(ctx context.Context, fence, untilMs int64) (*tables.State, error) {
	return x.markSweep(ctx, fence, untilMs)
}
