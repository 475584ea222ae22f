package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// replayRounds limits the rounds of attempts at a validated commit while copies in another process commit first.
const replayRounds = 5

// replay is an engine's commit that korvet's commits have overtaken. It is validated against the snapshot that it was
// built on. Its snapshots are then written again on the newest version, with the same ids and changes of files.
type replay struct {
	committer    *committer
	checks       *validator
	requirements table.Requirements
	updates      table.Updates
	sent         []*table.Snapshot
	parent       *table.Snapshot // of the first one sent
	plan         *replayPlan
	validated    *State // the newest version when the validation began
}

// applyOvertaken is Apply for a commit for which mayReplay holds.
func (t *Table) applyOvertaken(ctx context.Context, s *State, r *replay) (after *State, err error) {
	r.parent, err = t.findParent(ctx, s, r.sent[0])
	if err != nil {
		return nil, err
	}
	if err := r.validate(ctx, s); err != nil {
		return nil, t.committer.yieldAfter(ctx, err, r.parent)
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w: validation timed out: %w", ErrConflict, ctx.Err())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ApplyTimeout)
	defer cancel()
	for range replayRounds {
		var outcome error // of the last attempt; nil if there was none
		err = t.committer.withLatest(ctx, func(s *State) error {
			after, outcome = r.commit(ctx, s)
			return outcome
		})
		if err != nil && !errors.Is(err, outcome) {
			return nil, fmt.Errorf("%w: the table cannot be read: %w", ErrConflict, err)
		}
		if !errors.Is(err, errRaced) {
			break
		}
	}
	return after, t.committer.yieldAfter(ctx, err, r.parent)
}

// validate plans the replay and checks the commit's files. It looks for conflicts first, which costs less.
func (r *replay) validate(ctx context.Context, s *State) (err error) {
	r.validated = s
	if err := r.checkHistory(s); err != nil {
		return err
	}
	if r.sent[0].SequenceNumber <= r.parent.SequenceNumber {
		return refused("snapshot %d has no higher sequence number than its parent", r.sent[0].SnapshotID)
	}
	for _, sent := range r.sent {
		if err := r.checks.validateNewSnapshot(sent); err != nil {
			return err
		}
	}
	r.plan, err = r.committer.reader.planReplay(ctx, r.parent, r.sent)
	if err != nil {
		return err
	}
	if _, _, err := r.plan.supersededIn(ctx, r.editor(s)); err != nil {
		return asConflict(err)
	}
	return r.checks.validateFiles(ctx, s.version.Metadata, r.parent, r.sent)
}

// checkHistory returns a conflict unless only korvet has committed since the engine read the table.
func (r *replay) checkHistory(s *State) error {
	switch {
	case !mayReplay(s.version.Metadata, r.requirements, r.sent):
		return fmt.Errorf("%w: a requirement no longer holds", errObsolete)
	case s.changedByEngine(r.parent.SequenceNumber):
		return fmt.Errorf("%w: an engine has committed since snapshot %d", errObsolete, r.parent.SnapshotID)
	case s.UntypedUntil().all >= r.parent.SequenceNumber: // the engine's files would escape the backfill
		return fmt.Errorf("%w: the table has new typed columns since snapshot %d", errObsolete, r.parent.SnapshotID)
	}
	return s.checkNotSwept(r.validated)
}

func (r *replay) editor(s *State) *editor {
	return &editor{
		reader: r.committer.reader, writer: r.committer.writer, state: s, compacted: s.Compacted(),
		options: datafile.Options{PageBytes: datafile.DefaultPageBytes},
	}
}

// asConflict makes an error from before the commit point tell the engine that nothing was changed.
func asConflict(err error) error {
	if errors.Is(err, ErrRefused) || errors.Is(err, ErrConflict) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrConflict, err)
}

// commit makes one attempt on a state.
func (r *replay) commit(ctx context.Context, s *State) (*State, error) {
	if hasSnapshot(s.version.Metadata, r.sent[len(r.sent)-1]) {
		return s, nil
	}
	if err := r.checkHistory(s); err != nil {
		return nil, err
	}
	x := r.editor(s)
	updates, after, err := r.rewriteUpdates(ctx, x)
	if err != nil {
		x.writer.discard(ctx, x.written)
		return nil, asConflict(err)
	}
	committed, err := r.committer.commitForEngine(ctx, s, updates, after)
	x.writer.discardUnlessCommitted(ctx, x.written, err)
	return committed, err
}

// rewriteUpdates returns the engine's updates with snapshots that follow the editor's state, and their result.
func (r *replay) rewriteUpdates(ctx context.Context, x *editor) (table.Updates, table.Metadata, error) {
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
	updates = x.state.resumingMerges(updates)
	after, err := update(x.state.version.Metadata, updates, x.state.version.Location)
	if err != nil {
		return nil, nil, refused("%w", err)
	}
	_, err = r.checks.validateMetadata(x.state, after)
	return updates, after, err
}

// writeSnapshots uploads a snapshot for each one that was sent.
func (r *replay) writeSnapshots(ctx context.Context, x *editor) (snapshots []*table.Snapshot, _ error) {
	files, superseded, err := r.plan.supersededIn(ctx, x)
	if err != nil {
		return nil, err
	}
	m := x.state.version.Metadata
	for i, sent := range r.sent {
		written := len(x.written)
		next, err := r.plan.steps[i].apply(ctx, x, files, superseded)
		if err != nil {
			return nil, err
		}
		w := &snapshotWriter{store: r.committer.store, reader: x.reader, metadata: m, id: sent.SnapshotID}
		w.rules = manifestRulesOf(m.Properties(), x.writer.location)
		if x.compacted {
			w.rules = compactedManifestRules(x.writer.location)
		}
		if err := w.encode(ctx, difference(files, next), replayedSummary(sent, len(x.written) > written)); err != nil {
			return nil, err
		}
		for location := range w.encoded {
			x.written = append(x.written, Added{Location: location})
		}
		if err := w.upload(ctx); err != nil {
			return nil, err
		}
		m, err = update(m, table.Updates{table.NewAddSnapshotUpdate(w.snapshot), moveMain(m, sent.SnapshotID)}, "")
		if err != nil {
			return nil, refused("%w", err)
		}
		snapshots = append(snapshots, w.snapshot)
		files = next.sequenced(w.snapshot.SequenceNumber)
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
	delete(summary.Properties, fenceProperty)
	summary.Properties[replayedProperty] = sent.ManifestList
	return summary
}
