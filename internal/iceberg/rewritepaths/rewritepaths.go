// Package rewritepaths translates the absolute paths in a table's files, so that the table can be read at another location.
//
// Iceberg stores paths in the metadata file, manifest lists, manifests and the rows of position delete files. Data
// files hold none. A translated file has a new length, which its parent records, so a parent is translated after its
// children. Only the fields that the specification defines as paths change, never a value that looks like one. The same
// input always gives the same bytes.
package rewritepaths

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/objstore"
)

var (
	// ErrOutside is a path that does not lie in the table's folder.
	ErrOutside = errors.New("the table refers to a file outside its folder")
	// ErrMalformed is a metadata file, a manifest list or a manifest that cannot be decoded.
	ErrMalformed = errors.New("malformed table file")
)

// Mapping is a table's folder before and after the translation, without trailing slashes.
type Mapping struct{ From, To string }

// Sizer returns the length of the translation of a file, given its location before the translation.
type Sizer func(source string) (int64, error)

// Path translates a location in any spelling that objstore.Plain knows.
func (m Mapping) Path(location string) (string, error) {
	name, found := strings.CutPrefix(objstore.Plain(location), objstore.Plain(m.From))
	isFolder := name == "" || name == "/"
	// A name with dots or escapes could lead out of the folder, or to different files in a directory and a bucket.
	isFile := path.Clean("/"+name) == name && !strings.Contains(name, "%")

	if !found || !(isFolder || isFile) {
		return "", fmt.Errorf("%w: %q", ErrOutside, location)
	}
	return m.To + name, nil
}

// PositionDeletes translates a position delete file in bounded memory. Without that, engines would silently return the
// deleted rows.
func (m Mapping) PositionDeletes(w io.Writer, r io.ReaderAt, size int64) error {
	return datafile.RenameDeletes(context.Background(), w, source{r}, size, m.Path)
}

// source adapts a reader to datafile.Source.
type source struct{ io.ReaderAt }

func (s source) ReadRange(_ context.Context, p []byte, off int64) error {
	n, err := s.ReadAt(p, off)
	if n == len(p) {
		return nil
	}
	return err
}

func malformed(err error) error { return fmt.Errorf("%w: %w", ErrMalformed, err) }
