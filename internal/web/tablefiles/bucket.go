package tablefiles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
	"github.com/korvet-io/korvet/internal/objstore"
)

const (
	// smallObjectBytes is the size up to which an object is fetched whole, instead of one request for each read.
	smallObjectBytes = 256 << 10
	// objectModifiedNs is every object's time of modification. Engines need one, and only compare it with itself.
	objectModifiedNs = int64(1_600_000_000 * time.Second)
)

// errStore wraps the failures of a bucket that may pass.
var errStore = errors.New("the object store is unavailable")

func fromStore(err error) error {
	switch {
	case err == nil, errors.Is(err, objstore.ErrDenied):
		return err
	case errors.Is(err, objstore.ErrNotFound):
		return fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	}
	return fmt.Errorf("%w: %w", errStore, err)
}

// bucket is a table's folder in an object store, for the time of one request.
type bucket struct {
	ctx      context.Context // is never canceled, because other requests may wait for this one's translation
	store    objstore.Store
	location string
	cache    *cache
	// streams is set if the response will fetch a plain file from the store, and so find out whether it still exists.
	streams bool
}

func (b *bucket) Close() error { return nil }

func (b *bucket) open(name string) (file, fileID, error) {
	// Some stores decode escapes or take a backslash for a slash, so these could lead out of the folder.
	if strings.ContainsAny(name, `%\`) {
		return nil, fileID{}, notFound(name)
	}

	location := b.location + "/" + name
	size, err := b.size(location)
	if err != nil {
		return nil, fileID{}, err
	}
	id := fileID{path: location, size: size, modifiedNs: objectModifiedNs, inBucket: true}
	return &storedObject{bucket: b, id: id}, id, nil
}

// size saves a request for each range of a data file, whose name is never used again.
func (b *bucket) size(location string) (int64, error) {
	known, ok := b.cache.outline(location)
	isData := ok && known.kind == rewritepaths.KindPlain && path.Ext(location) == ".parquet"
	if isData && b.streams {
		return known.id.size, nil
	}

	size, err := b.store.Size(b.ctx, location)
	return size, fromStore(err)
}

// storedObject is a file in a bucket. It is not safe for concurrent use.
type storedObject struct {
	bucket *bucket
	id     fileID
	whole  *bytes.Reader // of a small object, once it was read
}

func (o *storedObject) Close() error { return nil }

// ReadAt implements io.ReaderAt.
func (o *storedObject) ReadAt(p []byte, off int64) (int, error) {
	if o.id.size > smallObjectBytes {
		return o.fetch(p, off)
	}

	if o.whole == nil {
		data := make([]byte, o.id.size)
		if _, err := o.fetch(data, 0); err != nil {
			return 0, err
		}
		o.whole = bytes.NewReader(data)
	}
	return o.whole.ReadAt(p, off)
}

func (o *storedObject) fetch(p []byte, off int64) (int, error) {
	n := int(min(int64(len(p)), max(o.id.size-off, 0)))
	if err := o.bucket.store.ReadRange(o.bucket.ctx, o.id.path, p[:n], off); err != nil {
		return 0, fromStore(err)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}
