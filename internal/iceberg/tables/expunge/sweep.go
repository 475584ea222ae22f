package expunge

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
)

// An erasure cannot wait days until its orphans are old, as cleanup.Sweep does. It must therefore make sure that no
// commit is about to adopt a file that it deletes.

// sweepLimit bounds one attempt. korvet's catalog refuses engines' commits for up to twice as long,
// in case clocks differ.
const sweepLimit = 5 * time.Minute

// DeleteFiles deletes every object from before the erasure's cut that no later version refers to. Queries that began
// before the cut fail from then on. It adds the number of deleted objects to the erasure.
func (x Steps) DeleteFiles(ctx context.Context, fence int64, e *Erasure) error {
	// An unreferenced file may belong to a commit that is still under way. Announcing the sweep first makes that commit
	// fail, where it would otherwise add a snapshot that names a deleted file.
	now := x.Table.Chain.Now()
	s, err := x.markSweep(ctx, fence, now.Add(2*sweepLimit).UnixMilli())
	if err != nil {
		return err
	}

	limited, cancel := context.WithTimeout(ctx, sweepLimit)
	defer cancel()
	deleted, err := cleanup.DeleteOlder(limited, x.Table, s, time.UnixMilli(e.CutMs))
	e.Deleted += deleted

	// A negative time is in the past on every clock, and still differs from the value that the last sweep left.
	_, markErr := x.markSweep(ctx, fence, -now.UnixMilli())
	return errors.Join(err, markErr)
}

// markSweep stores tables.SweepProperty, and returns the state afterwards.
func (x Steps) markSweep(ctx context.Context, fence int64, untilMs int64) (after *tables.State, err error) {
	err = x.Table.WithLatest(ctx, func(s *tables.State) error {
		if err := s.CheckFence(fence); err != nil {
			return err
		}

		mark := iceberg.Properties{tables.SweepProperty: strconv.FormatInt(untilMs, 10)}
		after, err = x.Table.SetProperties(ctx, s, mark)
		return err
	})
	return after, err
}
