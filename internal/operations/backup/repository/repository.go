// Package repository reads and writes the folder that holds an installation's backups. Each backup is a manifest, and
// the backups share the files that have not changed. See docs/adr/backups.md.
package repository

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

const (
	// ownFolder is the repository's folder in the operator's directory or bucket. Nothing outside it is touched.
	ownFolder       = "korvet-backup"
	idFile          = "id"
	manifestsFolder = "manifests/"
	filesFolder     = "files/"
	manifestSuffix  = ".json.gz"
	// idLayout formats a backup's time as its id.
	idLayout = "20060102T150405Z"
)

var idPattern = regexp.MustCompile(`^\d{8}T\d{6}Z$`)

// Repository is a place with backups. It is safe for concurrent use.
type Repository struct {
	Location string // as operators name it
	movestate.Place
}

// At returns the repository at a location, without its Store.
func At(location string) *Repository {
	location = strings.TrimSuffix(strings.TrimRight(location, "/"), "/"+ownFolder)
	return &Repository{Location: location, Place: movestate.Place{Folder: location + "/" + ownFolder + "/"}}
}

// Open returns a repository for reading. It creates nothing.
func Open(ctx context.Context, location string, s3 objstore.S3) (r *Repository, err error) {
	r = At(location)
	if directory, isDirectory := movestate.Directory(ctx, r.Folder); isDirectory {
		r.Store = directory.Store
		return r, nil
	}

	r.Store, err = objstore.Open(ctx, r.Folder, s3)
	return r, err
}

// Create returns a repository for writing. In a directory, only this user can read it.
func Create(ctx context.Context, location string, s3 objstore.S3) (r *Repository, err error) {
	r = At(location)
	r.Store, err = objstore.OpenPrivate(ctx, r.Folder, s3)
	return r, err
}

// Identity returns a name that is the same from every machine, whichever path leads to the repository there.
func (r *Repository) Identity(ctx context.Context) (string, error) {
	id, err := r.Store.Read(ctx, r.Folder+idFile)
	if errors.Is(err, objstore.ErrNotFound) { // Conditional writes need hard links, which many backup disks lack.
		id = []byte(rand.Text())
		err = r.Store.Put(ctx, r.Folder+idFile, strings.NewReader(string(id)))
	}
	return fmt.Sprintf("%.16x", id), r.explainArchived(err)
}

// IDs lists the backups, oldest first.
func (r *Repository) IDs(ctx context.Context) (ids []string, _ error) {
	folder := r.Folder + manifestsFolder
	err := r.Store.List(ctx, folder, func(o objstore.Object) error {
		id, isManifest := strings.CutSuffix(strings.TrimPrefix(o.Location, folder), manifestSuffix)
		if isManifest && idPattern.MatchString(id) {
			ids = append(ids, id)
		}
		return nil
	})
	slices.Sort(ids)
	return ids, err
}

func (r *Repository) manifestLocation(id string) string {
	return r.Folder + manifestsFolder + id + manifestSuffix
}

// Find returns the backup with an id, or for "" the newest.
func (r *Repository) Find(ctx context.Context, id string) (*Manifest, error) {
	ids, err := r.IDs(ctx)
	switch {
	case err != nil:
		return nil, err
	case len(ids) == 0:
		return nil, fmt.Errorf("%s holds no finished backup", r.Location)
	case id == "":
		id = ids[len(ids)-1]
	case !slices.Contains(ids, id):
		return nil, fmt.Errorf("%s has no backup %q, but only %s", r.Location, id, strings.Join(ids, ", "))
	}

	m, err := r.Manifest(ctx, id)
	if errors.Is(err, ErrDamaged) && len(ids) > 1 {
		return nil, fmt.Errorf("%w; choose another backup with --id", err)
	}
	return m, err
}

// Manifest reads one of IDs.
func (r *Repository) Manifest(ctx context.Context, id string) (*Manifest, error) {
	encoded, err := r.Store.Read(ctx, r.manifestLocation(id))
	if err != nil {
		return nil, r.explainArchived(err)
	}

	m, err := decodeManifest(encoded)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", r.manifestLocation(id), err)
	}
	return m, nil
}

// Damage is a file whose copy is missing or has changed.
type Damage struct {
	Name     string `json:"name"`
	Location string `json:"location"` // of the copy
	Problem  string `json:"problem"`
}

func (d *Damage) Error() string {
	return fmt.Sprintf("%s, the copy of %q, %s", d.Location, d.Name, d.Problem)
}

func (d *Damage) Unwrap() error { return ErrDamaged }

func (r *Repository) locationOf(f File) string { return r.Folder + filesFolder + f.Object }

// compare returns a *Damage unless a file was read whole and with its checksum.
func (r *Repository) compare(f File, checksum uint32, readErr error) error {
	switch {
	case errors.Is(readErr, tablecopy.ErrChanged):
		return &Damage{f.Name, r.locationOf(f), "is missing or cut off"}
	case readErr == nil && checksum != f.Checksum:
		return &Damage{f.Name, r.locationOf(f), "has the wrong checksum"}
	}
	return readErr
}

// Extract passes a file to consume, which must read all of it. If that was not the original, it returns a *Damage.
func (r *Repository) Extract(ctx context.Context, f File, p *tablecopy.Progress, consume func(io.Reader) error) error {
	_, checksum, err := tablecopy.Measure(r.read(ctx, f), p, consume)
	p.Advance(1, 0)
	return r.compare(f, checksum, err)
}

// Verify reads all files of a backup, and returns those that are damaged.
func (r *Repository) Verify(ctx context.Context, m *Manifest, p *tablecopy.Progress) ([]*Damage, error) {
	files := m.allFiles()
	p.Begin("verifying "+m.ID, int64(len(files)), TotalSize(files))

	var mu sync.Mutex
	damaged := []*Damage{}
	err := tablecopy.ForEach(ctx, files, func(ctx context.Context, f File) error {
		err := r.Extract(ctx, f, p, tablecopy.Discard)
		damage, isDamage := errors.AsType[*Damage](err)
		if !isDamage {
			return err
		}

		mu.Lock()
		defer mu.Unlock()
		damaged = append(damaged, damage)
		return nil
	})

	slices.SortFunc(damaged, func(a, b *Damage) int { return strings.Compare(a.Name, b.Name) })
	return damaged, err
}
