package repository

import (
	"bufio"
	"context"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// A file of Redis can be larger than an object, and its size is not always known in advance. It is stored in pieces.
const (
	pieceBytes = objstore.MaxObjectBytes
	maxPieces  = 100
)

// piece is one object of a file's copy.
type piece struct {
	object string
	size   int64
}

// pieces returns the objects of a file's copy, in order.
func (f File) pieces() (pieces []piece) {
	rest := piece{f.Object, f.Size}
	for f.PieceBytes > 0 && rest.size > f.PieceBytes {
		pieces = append(pieces, piece{rest.object, f.PieceBytes})
		rest = piece{nextObject(rest.object), rest.size - f.PieceBytes}
	}
	return append(pieces, rest)
}

// read returns the content of a file's copy.
func (r *Repository) read(ctx context.Context, f File) io.Reader {
	var readers []io.Reader
	for _, p := range f.pieces() {
		readers = append(readers, tablecopy.Stream(ctx, r.Place, filesFolder+p.object, p.size))
	}
	return io.MultiReader(readers...)
}

// putPieces stores content in as many objects as it needs. A piece begins while the store still completes the one
// before, because Redis gives up on a client that stops reading its snapshot.
func (w *Writer) putPieces(ctx context.Context, object string, content io.Reader) error {
	uploads, ctx := errgroup.WithContext(ctx)
	rest := bufio.NewReader(content)

	var err error
	for ; err == nil; object = nextObject(object) {
		location := w.repo.Folder + filesFolder + object
		body, feed := io.Pipe()
		uploads.Go(func() error {
			err := w.repo.Store.Put(ctx, location, body)
			_ = body.CloseWithError(err)
			return err
		})

		_, err = io.Copy(feed, io.LimitReader(rest, w.pieceBytes))
		_ = feed.CloseWithError(err)
		if err == nil {
			_, err = rest.Peek(1)
		}
	}

	if failure := uploads.Wait(); failure != nil || err == io.EOF { // A wrapped io.EOF is the cause of a failure.
		return failure
	}
	return err
}
