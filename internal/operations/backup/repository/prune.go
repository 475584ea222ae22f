package repository

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// RemoveLeftovers deletes what interrupted runs have stored, except the copies of some files. That may be what lets a
// backup fit.
func (w *Writer) RemoveLeftovers(ctx context.Context, wanted []tablecopy.File) error {
	if err := objstore.RemoveUnfinished(ctx, w.repo.Store, w.repo.Folder); err != nil {
		return err
	}
	if len(w.Damaged) > 0 { // The operator may have an intact copy of that manifest.
		return nil
	}

	isWanted := map[string]bool{}
	for _, f := range wanted {
		isWanted[w.objectFor(f)] = true
	}
	return w.deleteObjects(ctx, func(object string) bool {
		_, used := w.lastUse[object]
		return !used && !isWanted[object]
	})
}

// Prune follows Commit. It deletes all but the newest backups, and returns their ids.
func (w *Writer) Prune(ctx context.Context, keep int) (removed []string, _ error) {
	all, err := w.repo.IDs(ctx)
	if err != nil {
		return nil, err
	}

	// Manifests go before their files, so that every backup that exists is whole.
	firstKept := max(0, len(w.ids)-keep)
	for _, id := range all {
		if slices.Contains(w.ids[firstKept:], id) {
			continue
		}
		if err := w.repo.Store.Delete(ctx, []string{w.repo.manifestLocation(id)}); err != nil {
			return removed, err
		}
		removed = append(removed, id)
	}

	return removed, w.deleteObjects(ctx, func(object string) bool {
		last, used := w.lastUse[object]
		return !used || last < firstKept
	})
}

func (w *Writer) deleteObjects(ctx context.Context, selects func(object string) bool) error {
	var locations []string
	for object := range w.listed {
		if objectName.MatchString(object) && selects(object) {
			locations = append(locations, w.repo.Folder+filesFolder+object)
			delete(w.listed, object)
		}
	}
	return w.repo.Store.Delete(ctx, locations)
}
