package tablefiles

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/korvet-io/korvet/internal/iceberg/relocate"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// folder is a table's directory. Neither .. nor a link leads out of it.
type folder struct {
	root    *os.Root
	mapping relocate.Mapping
}

// source is an open file of a table.
type source struct {
	folder   *folder
	file     *os.File
	location string
	id       fileID
}

// fileID identifies a file's content. Files never change, but a restored directory can reuse a metadata file's name.
type fileID struct {
	path             string
	size, modifiedNs int64
}

func openFolder(table metadata.Table) (*folder, error) {
	root, err := os.OpenRoot(strings.TrimPrefix(objstore.Plain(table.Location), "file:"))
	if err != nil {
		return nil, err
	}
	return &folder{root: root, mapping: Mapping(table)}, nil
}

func (f *folder) close() { _ = f.root.Close() }
func (s *source) close() { _ = s.file.Close() }

// isTableFile reports whether korvet or an engine would give a table's file this name. That excludes unfinished files,
// whose names begin with a dot.
func isTableFile(name string) bool {
	if !fs.ValidPath(name) || strings.Contains("/"+name, "/.") {
		return false
	}
	top, _, _ := strings.Cut(name, "/")
	return slices.Contains([]string{"data", "metadata", "live"}, top) ||
		slices.Contains([]string{".parquet", ".avro"}, path.Ext(name))
}

// open opens a regular file by its name in the folder.
func (f *folder) open(name string) (*source, error) {
	missing := &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	if !isTableFile(name) {
		return nil, missing
	}

	file, err := f.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // Opening a pipe would otherwise block.
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = missing
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}

	id := fileID{path: path.Join(f.root.Name(), name), size: info.Size(), modifiedNs: info.ModTime().UnixNano()}
	return &source{folder: f, file: file, location: f.mapping.From + "/" + name, id: id}, nil
}

// openLocation opens a file that another one refers to.
func (f *folder) openLocation(location string) (*source, error) {
	served, err := f.mapping.Path(location)
	if err != nil {
		return nil, err
	}
	return f.open(strings.TrimPrefix(served, f.mapping.To+"/"))
}

// maxMetadataBytes bounds a file that is translated in one piece. The store has the same limit.
const maxMetadataBytes = 256 << 20

func (s *source) readAll() ([]byte, error) {
	if s.id.size > maxMetadataBytes {
		return nil, fmt.Errorf("the file is larger than %d bytes", maxMetadataBytes)
	}
	data := make([]byte, s.id.size)
	_, err := s.file.ReadAt(data, 0)
	return data, err
}
