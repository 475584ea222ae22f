package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/operations/tablerepair"
)

// addDamage reports the offsets that the store lacks, which the table's own files cannot show.
func (s *Source) addDamage(ctx context.Context, t *Table, r *Report) error {
	if s.Repair == nil || t.State == StateDeleting || t.State == StateUnknown {
		return nil
	}
	reports, err := s.Repair.Check(ctx, t.Topic)
	if errors.Is(err, tablerepair.ErrNoTable) {
		return nil
	}
	if err != nil || len(reports) == 0 {
		return err
	}

	damage := reports[0]
	if !damage.Damaged() {
		return fmt.Errorf("compare the store with Redis: %s", damage.Error)
	}
	for _, p := range damage.Partitions {
		problem := Problem{Partition: p.Partition, Offset: -1, What: "the store lacks records: " + tablerepair.Describe(p)}
		if all := p.Lost.With(slices.Concat(p.FromFiles, p.FromRedis)...); len(all) > 0 {
			problem.Offset = all[0].From
		}
		r.problem(problem)
	}
	if len(r.Problems) == 0 {
		fault := damage.Faults[0]
		what := "the file " + fault.Condition() + ": run 'korvet tables repair'"
		r.problem(Problem{Partition: fault.Partition, File: fault.File, Offset: -1, What: what})
	}
	return nil
}

// skipTo is skipAbsent, except that it lists the offsets which a repair has given up under their own cause.
func (v *verification) skipTo(ctx context.Context, to int64, cause string, listed bool) error {
	if v.next >= to {
		return nil
	}

	for _, lost := range v.lost.Within(v.next, to) {
		if err := v.skipAbsent(ctx, lost.From, cause, listed); err != nil {
			return err
		}
		v.report.hole(Hole{Partition: v.part.Partition, From: lost.From, To: lost.To, Cause: CauseLost})
		v.next = lost.To
		if v.log == nil {
			continue
		}
		if _, err := v.log.skip(ctx, lost.To); err != nil {
			return err
		}
	}
	return v.skipAbsent(ctx, to, cause, listed)
}
