package enginecommit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

// applyTries limits the attempts at a commit whose requirements hold but that loses a race with another commit.
const applyTries = 5

// ApplyTimeout limits the writing of a validated commit. Apply may run this long after its context has ended.
const ApplyTimeout = 25 * time.Second

// Request is an engine's commit.
type Request struct {
	Requirements table.Requirements
	Updates      table.Updates
	// RefuseDeletes is the reason why the commit may not delete rows, or nil.
	RefuseDeletes error
}

// Apply commits an engine's updates if they preserve the log: rows may be deleted or moved to other files, but not
// inserted or changed. The effect is derived from the files before and after the commit, and must match its declared
// operation. A commit that only korvet has overtaken, without touching its files, is replayed on the newest version.
// If ctx ends before writing starts, as when the client disconnects, nothing is written.
//
// After validate.ErrRefused or chain.ErrConflict, the commit was not applied; after the latter, the engine should
// reload the table and retry. After any other error, the outcome is unknown.
func Apply(ctx context.Context, t *tables.Table, turns *validate.Turns, request Request) (*tables.State, error) {
	var err error
	for range applyTries {
		var s *tables.State
		s, err = apply(ctx, t, turns, request)
		if err == nil {
			return s, nil
		}
		if !errors.Is(err, chain.ErrStale) && !errors.Is(err, errRaced) {
			break
		}
	}
	return nil, fmt.Errorf("commit to table: %w", err)
}

// errRaced marks a commit whose requirements held but that lost a race.
var errRaced = fmt.Errorf("%w", chain.ErrConflict)

// apply makes one attempt on the newest state.
func apply(ctx context.Context, t *tables.Table, turns *validate.Turns, request Request) (*tables.State, error) {
	base, err := t.State(ctx)
	if errors.Is(err, chain.ErrNoTable) {
		return nil, err
	}
	if err != nil { // nothing was written
		return nil, fmt.Errorf("%w: the table cannot be read: %w", chain.ErrConflict, err)
	}

	before := base.Metadata()
	checks := validate.New(t, turns)
	checks.RefuseDeletes = request.RefuseDeletes
	requirements := request.Requirements
	updates := request.Updates
	sent := sentSnapshots(updates)
	unmet := firstUnmet(before, requirements)
	switch {
	case unmet != nil && isRepeat(ctx, t, base, requirements, updates):
		return base, nil
	case unmet != nil && !mayReplay(before, requirements, sent):
		return nil, fmt.Errorf("%w: %w", chain.ErrConflict, unmet)
	}

	if err := checkUpdateKinds(updates); err != nil {
		return nil, err
	}
	if len(sent) > 0 && base.Sweeping(t.Chain.Now()) {
		return nil, tables.ErrSwept
	}
	outdated := func(s *table.Snapshot) bool { return namesRemovedSchema(base, s) }
	if slices.ContainsFunc(sent, outdated) {
		return nil, fmt.Errorf("%w: %w", chain.ErrConflict, tables.ErrColumns)
	}

	if unmet != nil {
		r := &replay{table: t, checks: checks, requirements: requirements, updates: updates, sent: sent}
		return applyOvertaken(ctx, t, base, r)
	}
	if len(updates) == 0 { // no new version is needed
		return base, nil
	}

	after, err := tables.ApplyUpdates(before, updates, base.MetadataLocation())
	if err != nil && isRepeat(ctx, t, base, requirements, updates) {
		return base, nil
	}
	if err != nil {
		return nil, validate.Refused("%w", err)
	}
	updates, after, err = accept(ctx, checks, base, updates, after)
	if err != nil {
		return nil, err
	}

	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w: validation timed out: %w", chain.ErrConflict, ctx.Err())
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ApplyTimeout)
	defer cancel()
	return commitForEngine(ctx, t, base, updates, after)
}

// accept validates updates that lead from base to after. It returns the updates to commit, and their result.
func accept(
	ctx context.Context, v *validate.Validator, base *tables.State, updates table.Updates, after table.Metadata,
) (table.Updates, table.Metadata, error) {
	if err := v.CheckCommit(ctx, base, after); err != nil {
		return nil, nil, err
	}
	totals := v.Totals()
	if len(totals) == 0 { // no snapshot is added
		return updates, after, nil
	}

	updates = resumingMerges(base, correctTotals(updates, totals))
	after, err := tables.ApplyUpdates(base.Metadata(), updates, base.MetadataLocation())
	if err != nil {
		return nil, nil, validate.Refused("%w", err)
	}
	return updates, after, nil
}

// firstUnmet returns the error of the first requirement that does not hold, or nil.
func firstUnmet(m table.Metadata, requirements table.Requirements) error {
	for _, r := range requirements {
		if err := r.Validate(m); err != nil {
			return err
		}
	}
	return nil
}

// commitForEngine commits validated updates, whose result is after.
func commitForEngine(
	ctx context.Context, t *tables.Table, base *tables.State, updates table.Updates, after table.Metadata,
) (*tables.State, error) {
	if err := protectReturnedFiles(ctx, t, base, after); err != nil {
		return nil, err
	}
	updates, after, err := backfillEngineFiles(ctx, t, base, updates, after)
	if err != nil {
		return nil, asConflict(err)
	}

	s, err := t.CommitUpdates(ctx, base, updates, after)
	if errors.Is(err, chain.ErrConflict) {
		return nil, fmt.Errorf("%w: %w", errRaced, err)
	}
	return s, err
}

// checkUpdateKinds refuses the kinds of update that are reserved for korvet: those of the schema, partitioning, sort
// order, location and UUID.
func checkUpdateKinds(updates table.Updates) error {
	for _, u := range updates {
		switch u.Action() {
		case table.UpdateAddSnapshot, table.UpdateSetSnapshotRef, table.UpdateRemoveSnapshotRef,
			table.UpdateRemoveSnapshots, table.UpdateSetProperties, table.UpdateRemoveProperties,
			table.UpdateSetStatistics, table.UpdateRemoveStatistics,
			table.UpdateSetPartitionStatistics, table.UpdateRemovePartitionStatistics,
			table.UpdateRemoveSchemas, table.UpdateRemoveSpec:
		default:
			return fmt.Errorf("%w: engines may not use %s: the table is a topic's log", validate.ErrRefused, u.Action())
		}
	}
	return nil
}

// backfillEngineFiles extends an engine's commit, whose result is after, so that its files cannot escape a backfill
// that is under way.
func backfillEngineFiles(
	ctx context.Context, t *tables.Table, base *tables.State, updates table.Updates, after table.Metadata,
) (table.Updates, table.Metadata, error) {
	columns := tables.TypedColumns(base.Metadata())
	addsSnapshot := after.LastSequenceNumber() > base.Metadata().LastSequenceNumber()
	if len(columns) == 0 || !addsSnapshot {
		return updates, after, nil
	}

	files, err := t.Files(ctx, base)
	if err != nil {
		return nil, nil, err
	}

	untyped := base.UntypedUntil()
	if !files.Any(func(f *manifest.File) bool { return f.NeedsBackfill(columns, untyped) }) {
		return updates, after, nil
	}

	until := strconv.FormatInt(after.LastSequenceNumber(), 10)
	mark := table.NewSetPropertiesUpdate(iceberg.Properties{tables.UntypedEnginesProperty: until})
	after, err = tables.ApplyUpdates(after, table.Updates{mark}, "")
	return append(slices.Clip(updates), mark), after, err
}

// namesRemovedSchema reports whether an engine has written a snapshot with a schema that has been removed since.
func namesRemovedSchema(s *tables.State, sent *table.Snapshot) bool {
	earlier := sent.SchemaID != nil && *sent.SchemaID > 0 && *sent.SchemaID < s.Schema().ID
	return earlier && snapshot.SchemaOf(s.Metadata(), sent) == nil
}

// correctTotals returns an engine's validated updates with the right totals, which are given by snapshot id.
func correctTotals(updates table.Updates, totals map[int64]*snapshot.Counts) table.Updates {
	updates = slices.Clone(updates)
	for i := range updates {
		for _, s := range sentSnapshots(updates[i : i+1]) {
			if n := totals[s.SnapshotID]; n != nil && n.Contradicts(s) {
				updates[i] = table.NewAddSnapshotUpdate(snapshot.WithTotals(s, n))
			}
		}
	}
	return updates
}
