// Package l0 stores the batches of shared topics until they are copied into tables. An L0 object holds batches of
// many partitions; Redis holds references to them, which give the batches their order and offsets.
package l0

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// Folder is the name of the L0 folder, which is next to the tables of a namespace.
const Folder = "_l0"

// Errors of reads. They are wrapped with the object's location.
var (
	// ErrMissing means that the object does not exist. It may have been collected, so the caller checks the table.
	ErrMissing = errors.New("missing")
	// ErrDamaged means that the object does not hold the batch that a reference describes.
	ErrDamaged = errors.New("damaged")
)

// Objects gives uncached access to the L0 objects of one namespace. It is safe for concurrent use.
type Objects struct {
	store objstore.Store
	root  string
}

// NewObjects returns the L0 objects below a namespace's folder, whose location ends in a slash.
func NewObjects(store objstore.Store, namespaceFolder string) *Objects {
	return &Objects{store: store, root: namespaceFolder + Folder + "/"}
}

// Location returns the URL of an object.
func (o *Objects) Location(object l0ref.Object) string { return o.root + object.Name() }

// Read implements l0ref.Source with one request, for the first reference.
func (o *Objects) Read(ctx context.Context, refs []l0ref.Ref) ([][]byte, error) {
	ref := refs[0]
	raw := make([]byte, ref.Length)
	if err := o.ReadRange(ctx, ref.Object, raw, ref.Position); err != nil {
		return nil, err
	}
	if err := o.Verify(ref, raw); err != nil {
		return nil, err
	}
	return [][]byte{raw}, nil
}

// ReadRange fills p from a position of the object, with one request.
func (o *Objects) ReadRange(ctx context.Context, object l0ref.Object, p []byte, position int64) error {
	err := o.store.ReadRange(ctx, o.Location(object), p, position)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, objstore.ErrNotFound):
		return fmt.Errorf("L0 object %s is %w", o.Location(object), ErrMissing)
	case errors.Is(err, objstore.ErrShort):
		return fmt.Errorf("L0 object %s is %w: it has fewer than %d bytes",
			o.Location(object), ErrDamaged, position+int64(len(p)))
	}
	return fmt.Errorf("read L0 object %s: %w", o.Location(object), err)
}

// Verify returns ErrDamaged unless raw is the batch that ref describes.
func (o *Objects) Verify(ref l0ref.Ref, raw []byte) error {
	header, ok := batch.Peek(raw)
	if !ok || header.Size != len(raw) || header.Span() != int64(ref.Count) || l0ref.Checksum(raw) != ref.CRC {
		return fmt.Errorf("L0 object %s is %w: the batch at bytes %d to %d does not match its reference",
			o.Location(ref.Object), ErrDamaged, ref.Position, ref.End())
	}
	return nil
}
