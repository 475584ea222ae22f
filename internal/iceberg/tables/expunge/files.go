package expunge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// storeClockStep exceeds the resolution of the times that object stores report.
const storeClockStep = 1100 * time.Millisecond

// errNoCleanup means that the table's files are not korvet's to delete.
var errNoCleanup = errors.New("the table has gc.enabled=false, so korvet deletes none of its files")

// BeginRewrites sets the erasure's FileSequence, and removes deleted and superseded records from the hidden files.
func (x Steps) BeginRewrites(ctx context.Context, fence int64, e *Erasure, r merge.Rules) error {
	s, err := x.Table.State(ctx)
	if err != nil {
		return err
	}

	e.FileSequence = s.Metadata().LastSequenceNumber()
	rewritten, err := compact.PurgeHidden(ctx, x.Table, s, fence, compact.HiddenRewrite{
		TargetBytes: r.TargetBytes, Options: r.Options, Throttle: r.Throttle,
	})
	e.Rewritten += rewritten
	return err
}

// RewriteFiles is merge.Run for only the data files from which the erasure must remove rows.
func (x Steps) RewriteFiles(ctx context.Context, fence int64, e *Erasure, r merge.Rules) (merge.Result, error) {
	s, err := x.Table.State(ctx)
	if err != nil {
		return merge.Result{}, err
	}

	r.Erasing = true
	r.EraseUntil = e.FileSequence
	_, merged, err := merge.Run(ctx, x.Table, s, fence, r)
	return merged, err
}

// CutHistory commits a snapshot with new manifests, and expires all earlier ones but those of tags and branches. It
// sets the erasure's CutMs, CutVersion and Refs.
func (x Steps) CutHistory(ctx context.Context, fence int64, e *Erasure) error {
	// DeleteFiles will delete the unreferenced objects that are older than the new snapshot, by the store's clock. That
	// clock may count whole seconds, so wait until the manifests of the last rewrite are certain to be older.
	if !wait.Sleep(ctx, storeClockStep) {
		return ctx.Err()
	}

	var renewed *tables.State
	err := x.whileCurrent(ctx, fence, e, func(s *tables.State) (err error) {
		if !s.AllowsCleanup() {
			return errNoCleanup
		}
		renewed, err = commit.RenewManifests(ctx, x.Table, s, fence)
		return err
	})
	if err != nil {
		return fmt.Errorf("write new manifests: %w", err)
	}

	written, err := writtenAt(ctx, x.Table, renewed)
	if err != nil {
		return err
	}

	e.CutMs = written.UnixMilli()
	return x.whileCurrent(ctx, fence, e, func(s *tables.State) error {
		cut, err := cleanup.CutHistory(ctx, x.Table, s)
		if err != nil {
			return err
		}

		e.CutVersion = cut.MetadataLocation()
		e.Refs = earlierRefs(cut)
		return nil
	})
}

// writtenAt returns the store's time of a state's metadata file.
func writtenAt(ctx context.Context, t *tables.Table, s *tables.State) (at time.Time, _ error) {
	err := t.Chain.Store.List(ctx, t.Chain.Location+"/metadata/", func(o objstore.Object) error {
		if manifest.SameLocation(o.Location, s.MetadataLocation()) {
			at = o.Modified
		}
		return nil
	})
	if err == nil && at.IsZero() {
		err = fmt.Errorf("%w: %s", chain.ErrElsewhere, s.MetadataLocation())
	}
	return at, err
}
