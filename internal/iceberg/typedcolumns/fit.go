package typedcolumns

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// Learn changes the set's columns so that they hold the records, and reports whether the set has changed meanwhile. It
// stops at a record for which Split would fail. It leaves the cells of Split valid, and does not retain the records.
func (s *Shredder) Learn(ctx context.Context, schemas schema.Source, records iter.Seq[*record.Record]) bool {
	if s.set == nil {
		return false
	}

	before := s.set.Version()
	s.set.learnObjects(func(yield func(Source, *part) bool) {
		for r := range records {
			if s.ahead.read(ctx, schemas, r) != nil {
				return
			}
			for source := range sources {
				p := &s.ahead.parts[source]
				p.at = Position{s.Partition, r.Offset}
				if s.follows[source].decoded && p.Type != nil {
					if _, err := s.binding(ctx, schemas, source, p); err != nil {
						return
					}
				}
				if s.learnsJSON(source, p) && !yield(source, p) {
					return
				}
			}
		}
	})
	return s.set.Version() > before
}

// LearnFor is Learn for a batch with a record for which MustLearn is true. The batch may ask for less than that record
// does, for example if it has more new fields than a sample takes. The set then learns from the record alone.
func (s *Shredder) LearnFor(ctx context.Context, schemas schema.Source, r *record.Record, batch iter.Seq[*record.Record]) {
	if !s.Learn(ctx, schemas, batch) {
		s.Learn(ctx, schemas, slices.Values([]*record.Record{r}))
	}
}

func (s *Shredder) learnsJSON(source Source, p *part) bool {
	return s.follows[source].plain && p.isPlain() && !s.format.prefersSchema(p)
}

// MustLearn reports whether the plain JSON of the last Split needs a change of the set. The caller should then pass the
// following records to Learn too, so that the type of a new column does not depend on its first value alone.
func (s *Shredder) MustLearn() bool {
	for source := range sources {
		p := &s.reader.parts[source]
		if s.learnsJSON(source, p) && s.set.mustAdapt(source, p.object) {
			return true
		}
	}
	return false
}

// SplitAndLearn is Split, and also has the set learn from a record that does not fit. If the shredder is stale
// afterwards, the cells may lack values, and a new shredder must split the record again.
func (s *Shredder) SplitAndLearn(ctx context.Context, schemas schema.Source, r *record.Record) ([]datafile.Cell, error) {
	cells, fits, err := s.Split(ctx, schemas, r)
	if err == nil && !fits {
		s.Learn(ctx, schemas, slices.Values([]*record.Record{r}))
	}
	return cells, err
}

// Fit changes the columns until they hold the records as well as they can, and reports whether it changed any. Each
// record comes with its partition. Fit fails only if the registry cannot be read.
//
// One pass of Learn is not enough. If 2.5 widens a long to a double, that double may not hold an earlier
// 9007199254740993. Also, only Split finds a decimal that overflows.
func (s *Set) Fit(ctx context.Context, schemas schema.Source, records iter.Seq2[int32, *record.Record]) (bool, error) {
	for changed := false; ; changed = true {
		shredder := s.Shredder()
		inTurn := func(yield func(*record.Record) bool) {
			records(func(partition int32, r *record.Record) bool {
				shredder.Partition = partition
				return yield(r)
			})
		}

		first, err := shredder.firstOutgrowing(ctx, schemas, inTurn)
		if err != nil || first == nil {
			return changed, err
		}

		shredder.LearnFor(ctx, schemas, first, inTurn)
		if !shredder.Stale() { // Learn has stopped early, because the registry cannot be read.
			return changed, errUnlearned
		}
		s.forgetWriters()
	}
}

var errUnlearned = errors.New("cannot read the records again to adapt the columns")

// firstOutgrowing returns a copy of the first record that needs other columns, or nil.
func (s *Shredder) firstOutgrowing(
	ctx context.Context, schemas schema.Source, records iter.Seq[*record.Record],
) (*record.Record, error) {
	for r := range records {
		_, fits, err := s.Split(ctx, schemas, r)
		if err != nil {
			return nil, err
		}
		if s.Stale() || (!fits && s.MustLearn()) {
			return &record.Record{
				Offset: r.Offset, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Headers: bytes.Clone(r.Headers),
			}, nil
		}
	}
	return nil, nil
}
