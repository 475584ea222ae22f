package enginecommit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

// replayRounds limits the rounds of attempts at a validated commit while copies in another process commit first.
const replayRounds = 5

// replay is an engine's commit that korvet's commits have overtaken. It is validated against the snapshot that it was
// built on. Its snapshots are then written again on the newest version, with the same ids and changes of files.
type replay struct {
	table        *tables.Table
	checks       *validate.Validator
	requirements table.Requirements
	updates      table.Updates
	sent         []*table.Snapshot
	parent       *table.Snapshot // of the first one sent
	plan         *replayPlan
	validated    *tables.State // the newest version when the validation began
}

// applyOvertaken is Apply for a commit for which mayReplay holds.
func applyOvertaken(ctx context.Context, t *tables.Table, s *tables.State, r *replay) (after *tables.State, err error) {
	r.parent, err = findParent(ctx, t, s, r.sent[0])
	if err != nil {
		return nil, err
	}

	if err := r.validate(ctx, s); err != nil {
		return nil, yieldAfter(ctx, t, err, r.parent)
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w: validation timed out: %w", chain.ErrConflict, ctx.Err())
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ApplyTimeout)
	defer cancel()
	for range replayRounds {
		var outcome error // of the last attempt; nil if there was none
		err = t.WithLatest(ctx, func(s *tables.State) error {
			after, outcome = r.commit(ctx, s)
			return outcome
		})
		if err != nil && !errors.Is(err, outcome) {
			return nil, fmt.Errorf("%w: the table cannot be read: %w", chain.ErrConflict, err)
		}
		if !errors.Is(err, errRaced) {
			break
		}
	}
	return after, yieldAfter(ctx, t, err, r.parent)
}

// validate plans the replay and checks the commit's files. It looks for conflicts first, which costs less.
func (r *replay) validate(ctx context.Context, s *tables.State) (err error) {
	r.validated = s
	if err := r.checkHistory(s); err != nil {
		return err
	}

	if r.sent[0].SequenceNumber <= r.parent.SequenceNumber {
		return validate.Refused("snapshot %d has no higher sequence number than its parent", r.sent[0].SnapshotID)
	}
	for _, sent := range r.sent {
		if err := r.checks.CheckNewSnapshot(sent); err != nil {
			return err
		}
	}

	r.plan, err = planReplay(ctx, r.table, r.parent, r.sent)
	if err != nil {
		return err
	}
	if _, _, err := r.plan.supersededIn(ctx, r.editor(s)); err != nil {
		return asConflict(err)
	}
	return r.checks.CheckFiles(ctx, s, r.parent, r.sent)
}

// checkHistory returns a conflict unless only korvet has committed since the engine read the table.
func (r *replay) checkHistory(s *tables.State) error {
	switch {
	case !mayReplay(s.Metadata(), r.requirements, r.sent):
		return fmt.Errorf("%w: a requirement no longer holds", tables.ErrObsolete)
	case changedByEngine(s, r.parent.SequenceNumber):
		return fmt.Errorf("%w: an engine has committed since snapshot %d", tables.ErrObsolete, r.parent.SnapshotID)
	case s.UntypedUntil().All >= r.parent.SequenceNumber: // the engine's files would escape the backfill
		return fmt.Errorf("%w: the table has new typed columns since snapshot %d",
			tables.ErrObsolete, r.parent.SnapshotID)
	}
	return s.CheckNotSwept(r.validated)
}

func (r *replay) editor(s *tables.State) *commit.Editor {
	return &commit.Editor{
		Table: r.table, State: s, Compacted: s.Compacted(),
		Options: datafile.Options{PageBytes: datafile.DefaultPageBytes},
	}
}

// asConflict makes an error from before the commit point tell the engine that nothing was changed.
func asConflict(err error) error {
	if errors.Is(err, validate.ErrRefused) || errors.Is(err, chain.ErrConflict) {
		return err
	}
	return fmt.Errorf("%w: %w", chain.ErrConflict, err)
}

// commit makes one attempt on a state.
func (r *replay) commit(ctx context.Context, s *tables.State) (*tables.State, error) {
	if hasSnapshot(s.Metadata(), r.sent[len(r.sent)-1]) {
		return s, nil
	}
	if err := r.checkHistory(s); err != nil {
		return nil, err
	}

	x := r.editor(s)
	updates, after, err := r.rewriteUpdates(ctx, x)
	if err != nil {
		commit.Discard(ctx, r.table, x.Written)
		return nil, asConflict(err)
	}

	committed, err := commitForEngine(ctx, r.table, s, updates, after)
	commit.DiscardUnlessCommitted(ctx, r.table, x.Written, err)
	return committed, err
}

// rewriteUpdates returns the engine's updates with snapshots that follow the editor's state, and their result.
func (r *replay) rewriteUpdates(ctx context.Context, x *commit.Editor) (table.Updates, table.Metadata, error) {
	snapshots, err := r.writeSnapshots(ctx, x)
	if err != nil {
		return nil, nil, err
	}

	updates := slices.Clone(r.updates)
	for i, u := range updates {
		if u.Action() == table.UpdateAddSnapshot {
			updates[i] = table.NewAddSnapshotUpdate(snapshots[0])
			snapshots = snapshots[1:]
		}
	}

	updates = resumingMerges(x.State, updates)
	after, err := tables.ApplyUpdates(x.State.Metadata(), updates, x.State.MetadataLocation())
	if err != nil {
		return nil, nil, validate.Refused("%w", err)
	}

	_, err = r.checks.CheckMetadata(x.State, after)
	return updates, after, err
}

// writeSnapshots uploads a snapshot for each one that was sent.
func (r *replay) writeSnapshots(ctx context.Context, x *commit.Editor) (snapshots []*table.Snapshot, _ error) {
	files, superseded, err := r.plan.supersededIn(ctx, x)
	if err != nil {
		return nil, err
	}

	m := x.State.Metadata()
	for i, sent := range r.sent {
		written := len(x.Written)
		next, err := r.plan.steps[i].apply(ctx, x, files, superseded)
		if err != nil {
			return nil, err
		}

		w := snapshot.NewWriter(r.table.Manifests, m, x.Compacted)
		w.ID = sent.SnapshotID
		change := snapshot.Difference(files, next)
		summary := replayedSummary(sent, len(x.Written) > written)
		if err := w.Encode(ctx, change, summary); err != nil {
			return nil, err
		}

		for _, location := range w.Locations() {
			x.Written = append(x.Written, manifest.Added{Location: location})
		}
		if err := w.Upload(ctx); err != nil {
			return nil, err
		}

		added := table.Updates{table.NewAddSnapshotUpdate(w.Snapshot), snapshot.MoveMain(m, sent.SnapshotID)}
		m, err = tables.ApplyUpdates(m, added, "")
		if err != nil {
			return nil, validate.Refused("%w", err)
		}
		snapshots = append(snapshots, w.Snapshot)
		files = sequenced(next, w.Snapshot.SequenceNumber)
	}
	return snapshots, nil
}

// replayedSummary returns the summary of a snapshot that is written again, and may have gained position deletes.
func replayedSummary(sent *table.Snapshot, deletes bool) table.Summary {
	summary := table.Summary{Operation: table.OpAppend, Properties: iceberg.Properties{}}
	if sent.Summary != nil {
		summary.Operation = sent.Summary.Operation
		maps.Copy(summary.Properties, sent.Summary.Properties)
	}

	if deletes && summary.Operation == table.OpAppend {
		summary.Operation = table.OpOverwrite
	}

	delete(summary.Properties, tables.FenceProperty)
	summary.Properties[tables.ReplayedProperty] = sent.ManifestList
	return summary
}
