package repository

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// This file decides which object holds a file's copy.

func hashedName(identity string) string {
	sum := sha256.Sum256([]byte(identity))
	return fmt.Sprintf("%x/%x", sum[:1], sum[1:16])
}

// nextObject names the object that continues or replaces another.
func nextObject(object string) string { return hashedName("after " + object) }

func (r *Repository) objectAt(location string) string {
	return strings.TrimPrefix(location, r.Folder+filesFolder)
}

// objectFor names a file's copy. Other content gets another name, so that no copy of an earlier backup is replaced. So
// does a file whose copy is archived, because not every store lets a write bring an object back from its archive.
func (w *Writer) objectFor(f tablecopy.File) string {
	if object, isRenamed := w.renamed[f.Name]; isRenamed && f.Constant {
		return object
	}

	identity := f.Name
	if !f.Constant {
		identity = fmt.Sprint(f.Name, " ", f.Size, " ", f.Modified.UnixNano())
	}
	object := hashedName(identity)
	for w.archived[object] {
		object = nextObject(object)
	}
	return object
}

// findArchived notes the copies that a new backup must not share, because it could not be restored.
func (w *Writer) findArchived(ctx context.Context, objects []objstore.Object) error {
	return tablecopy.ForEach(ctx, objects, func(ctx context.Context, o objstore.Object) error {
		archived, err := objstore.IsArchived(ctx, w.repo.Store, o)
		if archived {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.archived[w.repo.objectAt(o.Location)] = true
		}
		if errors.Is(err, objstore.ErrNotFound) { // A replicated store can list a deleted object.
			return nil
		}
		return err
	})
}

// explainArchived adds advice to the failure to read a file without which no backup can be added or deleted.
func (r *Repository) explainArchived(err error) error {
	if !errors.Is(err, objstore.ErrArchived) {
		return err
	}
	return fmt.Errorf("%w; limit the lifecycle rule to %s", err, r.Folder+filesFolder)
}
