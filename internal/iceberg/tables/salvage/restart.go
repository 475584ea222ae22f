package salvage

import (
	"context"
	"fmt"
	"strconv"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/record/epoch"
)

// A folder can hold the versions of two tables: see chain.Restarted. The repair continues the table with more records
// as it is, with its deletes, tombstones and columns. A partition in which the other table is ahead is rewritten from
// that one, because field ids and sequence numbers mean nothing across the two.

// causeRestart is the Fault.Cause of such a folder.
const causeRestart = "is the last version of a table that began again at version 1, below its existing versions"

// CheckNewest returns chain.ErrCorrupt if a copy of a state would leave records behind that only a repair can reach:
// those of versions behind a gap, or of a second table.
func CheckNewest(ctx context.Context, t *tables.Table, s *tables.State) error {
	past, err := t.Past(ctx, s)
	if err != nil {
		return err
	}
	v, err := t.Chain.Restarted(ctx, s.ChainVersion(), s.WithFiles(past))
	if err != nil || v == nil {
		return err
	}

	restarted, err := tables.ParseState(v)
	if err != nil || !completes(restarted, s) {
		return err
	}
	return fmt.Errorf("%w: %s %s: run 'korvet tables repair'", chain.ErrCorrupt, v.Location, causeRestart)
}

// addRestart makes a second table part of a salvage, if it has records or deletes that the newest version lacks.
func (x *Salvager) addRestart(ctx context.Context, s *Salvage, survey chain.Survey) error {
	if s.newest.state.Deleting() {
		return nil
	}

	// A repair raises the history's start above both tables, so they are joined only once.
	v, err := x.table.Chain.Restarted(ctx, survey.Newest, s.newest.state.WithFiles(survey.Past))
	if err != nil || v == nil {
		return err
	}
	restarted, err := x.read(ctx, v)
	if err != nil {
		return err
	}

	needed := completes(restarted.state, s.newest.state)
	if needed || survey.Broken != "" {
		s.Faults = append(s.Faults, Fault{File: v.Location, Partition: -1, Cause: causeRestart})
	}
	if !needed {
		return nil
	}

	s.other = restarted
	if copiedOffsets(restarted.state) >= copiedOffsets(s.newest.state) {
		s.newest, s.other = s.other, s.newest
	}
	return nil
}

// completes reports whether table a is ahead of b in some partition, and has the same history of each log.
func completes(a, b *tables.State) (ahead bool) {
	for p, end := range a.Ends {
		if epoch.Fork(a.Epochs[p], end, b.Epochs[p], b.Ends[p]) < min(end, b.Ends[p]) {
			return false
		}
		ahead = ahead || isAhead(a, b, p)
	}
	return ahead
}

// isAhead reports whether table a has more of a partition than b, or the same offsets and the only commits of engines.
func isAhead(a, b *tables.State, partition int32) bool {
	if a.Ends[partition] != b.Ends[partition] {
		return a.Ends[partition] > b.Ends[partition]
	}
	return a.Ends[partition] > 0 && a.MayHaveChangedSince(0) && !b.MayHaveChangedSince(0)
}

func copiedOffsets(s *tables.State) (total int64) {
	for _, end := range s.Ends {
		total += end
	}
	return total
}

// sourceOf returns the version that a partition's search begins with, or nil if the table does not exist. The other
// table's rows cannot be rewritten if only its columns have their values.
func (s *Salvage) sourceOf(partition int32) *remains {
	if s.other != nil && isAhead(s.other.state, s.State, partition) && !s.other.state.HasDroppedValues() {
		return s.other
	}
	return s.newest
}

// setAdopted adds what only the other table's properties say of a partition.
func (p *Partition) setAdopted(properties iceberg.Properties) {
	partition := strconv.Itoa(int(p.Partition))
	properties[tables.StartProperty+partition] = strconv.FormatInt(min(p.newest.Starts[p.Partition], p.End), 10)
	if start, separate := p.newest.SeparateStarts[p.Partition]; separate {
		properties[tables.TableStartProperty+partition] = strconv.FormatInt(min(start, p.End), 10)
	}
	for _, name := range []string{tables.TransactionalProperty, tables.HistoryMark} {
		if value := p.newest.Property(name); value != "" {
			properties[name] = value
		}
	}
}
