// Package spool keeps the part of a query's result that its client has not read yet, first in memory and then in files.
// A writer never waits for a reader. If the files reach their limit, the result that takes most of them is dropped, so
// clients that do not read cannot keep others from getting their results.
package spool

import (
	"bytes"
	"errors"
	"sync"
)

// ErrFull ends a spool that was dropped for lack of space.
var ErrFull = errors.New("no space is left for unread results")

// Settings configures a Store. The limits are for all of its spools together.
type Settings struct {
	MemoryBytes int64
	DiskBytes   int64
	Dir         string       // see spill.NewFile
	SpareDisk   func() int64 // returns how many more bytes Dir may take
}

// Store has the space that spools share. It is safe for concurrent use.
type Store struct {
	settings Settings

	mu          sync.Mutex // also guards the spools; it is not held while a file is read or written
	memoryBytes int64
	diskBytes   int64
	onDisk      map[*Spool]int64 // the size of each spool's files
}

// NewStore returns a store, which has no file or buffer until a spool needs one.
func NewStore(s Settings) *Store { return &Store{settings: s, onDisk: map[*Spool]int64{}} }

// Spool is a queue of bytes between one writer and one reader. Any goroutine may call Drop.
type Spool struct {
	store   *Store
	changed *sync.Cond

	parts []part
	file  *file // gets the next part that does not fit into memory; may be nil
	end   error // what the reader gets after the last part; nil while more may come
}

// part is the content of one Write. It is either in memory or in a file.
type part struct {
	data         []byte
	countedBytes int64 // in Store.memoryBytes

	file   *file
	offset int64
	length int
}

// New returns an empty spool. It must be dropped, unless Next has returned an error.
func (st *Store) New() *Spool { return &Spool{store: st, changed: sync.NewCond(&st.mu)} }

// Write copies p to the end of the spool. It fails with ErrFull, with an error of the disk, or with the cause of Drop.
func (s *Spool) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}

	isKept, err := s.keepInMemory(p)
	if err == nil && !isKept {
		err = s.keepOnDisk(p)
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (s *Spool) keepInMemory(p []byte) (isKept bool, _ error) {
	st := s.store
	st.mu.Lock()
	defer st.mu.Unlock()
	if s.end != nil {
		return false, s.end
	}

	counted := int64(len(p))
	if st.memoryBytes+counted > st.settings.MemoryBytes {
		if len(s.parts) > 0 {
			return false, nil
		}
		counted = 0 // One part is always allowed, so that a small result needs no space that others may have taken.
	}

	st.memoryBytes += counted
	s.parts = append(s.parts, part{data: bytes.Clone(p), countedBytes: counted})
	s.changed.Signal()
	return true, nil
}

// Finish says that nothing more will be written. After the last part, the reader gets end, which is io.EOF for a whole
// result.
func (s *Spool) Finish(end error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	if s.end == nil {
		s.end = end
	}
	s.changed.Signal()
}

// Drop frees the unread parts, and makes Write and Next fail with a cause. It has no effect if the reader would get
// nothing but the spool's end anyway.
func (s *Spool) Drop(cause error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	s.drop(cause)
}

// drop needs the lock.
func (s *Spool) drop(cause error) {
	if s.end == nil || len(s.parts) > 0 {
		s.end = cause
	}
	for _, p := range s.parts {
		s.release(p)
	}
	s.parts = nil
	s.changed.Signal()
}

// release needs the lock.
func (s *Spool) release(p part) {
	s.store.memoryBytes -= p.countedBytes
	if p.file != nil {
		s.releaseFile(p.file)
	}
}

// Next waits for the bytes of the next Write, which then belong to the caller. After the last ones it returns the error
// of Finish or Drop.
func (s *Spool) Next() ([]byte, error) {
	p, err := s.take()
	if err != nil {
		return nil, err
	}

	data := p.data
	if p.file != nil {
		data, err = p.file.read(p.offset, p.length)
	}

	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	s.release(p)
	if err != nil {
		s.drop(err)
		s.end = err // Even if this was the last part, the result must not seem whole.
	}
	return data, err
}

func (s *Spool) take() (part, error) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	for len(s.parts) == 0 && s.end == nil {
		s.changed.Wait()
	}
	if len(s.parts) == 0 {
		return part{}, s.end
	}

	p := s.parts[0]
	s.parts[0] = part{}
	s.parts = s.parts[1:]
	return p, nil
}
