package upkeep

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
)

var errNeedsRepair = errors.New("old files are kept until 'korvet tables repair' has run")

// CheckWhole returns an error if a table lacks records. Nothing may be deleted then, because orphans, the files of
// earlier versions or Redis may have the only copy. It lists the table's data files.
func (j *Job) CheckWhole(ctx context.Context, table *tables.Table) error {
	s, err := table.State(ctx)
	if err != nil {
		return err
	}
	if j.aheadOf(s) {
		return fmt.Errorf("%w: the table ends below the tiered end in Redis", errNeedsRepair)
	}

	faults, err := salvage.Faults(ctx, table, s, nil)
	if len(faults) > 0 {
		return fmt.Errorf("%w: %s", errNeedsRepair, faults[0])
	}
	return err
}

// checkWhole is Job.CheckWhole, of which one success counts until the lease or Redis changes.
func (t *topicState) checkWhole(ctx context.Context, table *tables.Table, job *Job) error {
	if t.whole {
		return nil
	}

	err := job.CheckWhole(ctx, table)
	t.whole = err == nil
	return err
}

// aheadOf reports whether Redis has recorded a copy that a state lacks.
func (j *Job) aheadOf(s *tables.State) bool {
	return slices.ContainsFunc(j.Partitions, func(p Partition) bool { return s.Ends[p.Ref.Partition] < p.Status.TieredEnd })
}
