package repository

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// Writer adds one backup to a repository, which no other may be writing to. Has, Copy and Add are safe for concurrent
// use.
type Writer struct {
	Previous *Manifest // the newest intact one, or nil
	Damaged  []error   // of the manifests that cannot be decoded

	repo     *Repository
	progress *tablecopy.Progress
	ids      []string         // of the intact manifests, oldest first
	lastUse  map[string]int   // by object: the index in ids of the last backup that has it
	listed   map[string]int64 // the objects' sizes when the Writer began

	archived map[string]bool   // the objects that cannot be read without a restore in the store
	renamed  map[string]string // by a file's name: its readable copy, if that is not at the first name for records

	pieceBytes int64

	mu     sync.Mutex      // guards copies
	copies map[string]File // by object: those that exist and have a checksum
}

// NewWriter reads what a repository has.
func NewWriter(ctx context.Context, r *Repository, p *tablecopy.Progress) (*Writer, error) {
	w := &Writer{
		repo: r, progress: p, lastUse: map[string]int{}, copies: map[string]File{},
		archived: map[string]bool{}, renamed: map[string]string{}, pieceBytes: pieceBytes,
	}
	ids, err := r.IDs(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := w.list(ctx)
	if err == nil {
		err = w.findArchived(ctx, objects)
	}
	if err != nil {
		return nil, err
	}

	for _, id := range ids {
		m, err := r.Manifest(ctx, id)
		switch {
		case errors.Is(err, objstore.ErrNotFound): // A replicated store can list a deleted object.
		case errors.Is(err, ErrDamaged):
			w.Damaged = append(w.Damaged, err)
		case err != nil:
			return nil, err
		default:
			w.remember(id, m)
		}
	}
	return w, nil
}

func (w *Writer) remember(id string, m *Manifest) {
	for _, f := range m.allFiles() {
		for _, p := range f.pieces() {
			w.lastUse[p.object] = len(w.ids)
		}
		if !w.isListed(f) || w.archived[f.Object] {
			continue
		}

		w.copies[f.Object] = f
		if f.Object != hashedName(f.Name) {
			w.renamed[f.Name] = f.Object
		}
	}
	w.ids = append(w.ids, id)
	w.Previous = m
}

// isListed reports whether the last listing has a file's whole copy.
func (w *Writer) isListed(f File) bool {
	return !slices.ContainsFunc(f.pieces(), func(p piece) bool {
		size, exists := w.listed[p.object]
		return !exists || size != p.size
	})
}

// list reads the sizes of the repository's copies, and returns their entries.
func (w *Writer) list(ctx context.Context) (objects []objstore.Object, _ error) {
	w.listed = map[string]int64{}
	err := w.repo.Store.List(ctx, w.repo.Folder+filesFolder, func(o objstore.Object) error {
		w.listed[w.repo.objectAt(o.Location)] = o.Size
		objects = append(objects, o)
		return nil
	})
	return objects, err
}

// Has returns the entry of a file that needs no copying.
func (w *Writer) Has(f tablecopy.File) (File, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	entry, has := w.copies[w.objectFor(f)]
	return entry, has
}

// NeedsRoom reports whether Copy will add a file to the repository.
func (w *Writer) NeedsRoom(f tablecopy.File) bool { return w.listed[w.objectFor(f)] != f.Size }

// Copy copies a file from a store. It returns tablecopy.ErrChanged if the file is gone.
func (w *Writer) Copy(ctx context.Context, source movestate.Place, f tablecopy.File) error {
	object := w.objectFor(f)
	content := tablecopy.Stream(ctx, source, f.Name, f.Size)
	if w.NeedsRoom(f) || f.Size == 0 {
		_, err := w.put(f.Name, object, content, func(content io.Reader) error {
			return w.repo.Store.Put(ctx, w.repo.Folder+filesFolder+object, content)
		})
		return err
	}

	// An interrupted run has stored the file. Writes are atomic, so only the checksum is missing.
	_, err := w.measure(f.Name, object, content, tablecopy.Discard)
	return err
}

// Add stores a file of Redis, which no other backup has.
func (w *Writer) Add(ctx context.Context, name string, content io.Reader) (File, error) {
	object := hashedName(rand.Text())
	entry, err := w.put(name, object, content, func(content io.Reader) error { return w.putPieces(ctx, object, content) })
	if entry.Size > w.pieceBytes {
		entry.PieceBytes = w.pieceBytes
	}
	return entry, err
}

// put is measure for content that is written to the repository.
func (w *Writer) put(name, object string, content io.Reader, store func(io.Reader) error) (File, error) {
	entry, err := w.measure(name, object, content, store)
	w.progress.Wrote(entry.Size)
	return entry, err
}

// measure records the size and the checksum of what consume reads.
func (w *Writer) measure(name, object string, content io.Reader, consume func(io.Reader) error) (File, error) {
	size, checksum, err := tablecopy.Measure(content, w.progress, consume)
	if err != nil {
		return File{}, fmt.Errorf("copy %s: %w", name, err)
	}
	w.progress.Advance(1, 0)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.copies[object] = File{Name: name, Object: object, Size: size, Checksum: checksum}
	return w.copies[object], nil
}

// Commit gives a manifest its id and stores it, which makes the backup exist.
func (w *Writer) Commit(ctx context.Context, m *Manifest) error {
	if _, err := w.list(ctx); err != nil {
		return err
	}
	for _, f := range m.allFiles() {
		if !w.isListed(f) {
			return w.repo.compare(f, 0, tablecopy.ErrChanged)
		}
	}

	m.Format = m.neededFormat()
	m.ID = w.nextID(m.Time)
	if err := m.validate(); err != nil {
		return err
	}
	encoded, err := m.encode()
	if err != nil {
		return err
	}

	if err := w.repo.Store.Put(ctx, w.repo.manifestLocation(m.ID), bytes.NewReader(encoded)); err != nil {
		return err
	}
	w.remember(m.ID, m)
	return nil
}

// nextID returns an id above all others, even if the clock was set back.
func (w *Writer) nextID(now time.Time) string {
	id := now.UTC().Format(idLayout)
	if len(w.ids) == 0 {
		return id
	}

	last, _ := time.Parse(idLayout, w.ids[len(w.ids)-1])
	return max(id, last.Add(time.Second).Format(idLayout))
}
