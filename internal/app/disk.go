package app

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// sharedDisk is a store on the disk of the child Redis. Its data files leave room for Redis's append-only file, and for
// the commits that expire and delete tables.
type sharedDisk struct {
	objstore.Store
	disk *pressure.Disk
}

func (s sharedDisk) Put(ctx context.Context, location string, body io.Reader) error {
	if strings.HasSuffix(location, ".parquet") {
		body = spaceCheckingReader{body: body, disk: s.disk, freeing: ctx.Value(freeingKey{}) != nil}
	}
	return s.Store.Put(ctx, location, body)
}

// spaceCheckingReader fails once the disk has no room for data files.
type spaceCheckingReader struct {
	body    io.Reader
	disk    *pressure.Disk
	freeing bool // see freeingKey
}

func (r spaceCheckingReader) Read(p []byte) (int, error) {
	s := r.disk.Space()
	mayUseReserve := r.freeing && s.RoomToFree() > 0
	if s.Exhausted() && !mayUseReserve {
		return 0, fmt.Errorf("%w: the rest of the disk is kept for Redis", objstore.ErrFull)
	}
	return r.body.Read(p)
}
