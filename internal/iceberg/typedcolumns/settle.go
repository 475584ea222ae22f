package typedcolumns

import (
	"context"
	"iter"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// Settled returns the columns that a table with just these records ends up with, once its backfills are done. It changes
// the set, and fails only if the registry cannot be read.
func (s *Set) Settled(ctx context.Context, schemas schema.Source, records iter.Seq2[int32, *record.Record]) (*Set, error) {
	for {
		if _, err := s.Fit(ctx, schemas, records); err != nil {
			return nil, err
		}
		s = s.Promoted().Pruned(func(int) bool { return false })

		var tally Tally
		shredder := s.Shredder()
		for _, r := range records {
			if _, _, err := shredder.Split(ctx, schemas, r); err != nil {
				return nil, err
			}
			shredder.Count(&tally)
		}
		if !s.Review(&tally.Misfits) {
			return s, nil
		}
	}
}

// AllOf returns a sample of records in the form that Fit and Settled take, as if all were of partition 0.
func AllOf(records []record.Record) iter.Seq2[int32, *record.Record] {
	return func(yield func(int32, *record.Record) bool) {
		for i := range records {
			if !yield(0, &records[i]) {
				return
			}
		}
	}
}
