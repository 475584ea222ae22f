package tablefiles

import (
	"net/http"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/korvet-io/korvet/internal/objstore"
)

// InDirectory reports whether a location is in a directory, and not in a bucket.
func InDirectory(location string) bool { return strings.HasPrefix(location, "file:") }

// directory is a table's folder on a disk. Neither .. nor a link leads out of it.
type directory struct{ *os.Root }

func openDirectory(location string) (directory, error) {
	root, err := os.OpenRoot(strings.TrimPrefix(objstore.Plain(location), "file:"))
	return directory{root}, err
}

func (d directory) open(name string) (file, fileID, error) {
	opened, err := d.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // Opening a pipe would otherwise block.
	if err != nil {
		return nil, fileID{}, err
	}
	info, err := opened.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = notFound(name)
	}
	if err != nil {
		_ = opened.Close()
		return nil, fileID{}, err
	}

	id := fileID{path: path.Join(d.Name(), name), size: info.Size(), modifiedNs: info.ModTime().UnixNano()}
	return diskFile{opened, id}, id, nil
}

type diskFile struct {
	*os.File
	id fileID
}

// serve passes the *os.File itself, which lets the kernel send it.
func (f diskFile) serve(w http.ResponseWriter, r *http.Request) error {
	http.ServeContent(w, r, "", f.id.modified(), f.File)
	return nil
}
