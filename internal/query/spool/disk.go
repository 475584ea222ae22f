package spool

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"

	"github.com/korvet-io/korvet/internal/query/spill"
)

// filesPerLimit says how many full files fit into Settings.DiskBytes. A file's space is free only when all of it has
// been read, so a spool has several.
const filesPerLimit = 64

// file has no name, so it ends with the process. It is encrypted with a key that exists only in memory, so the disk's
// free blocks keep no readable rows either.
type file struct {
	handle *os.File
	key    cipher.Block

	// These are guarded by the store's lock.
	bytes int64
	parts int // that are unread, or are being read or written
}

func (s *Spool) keepOnDisk(data []byte) error {
	p, err := s.reserve(len(data))
	if err != nil {
		return err
	}
	err = p.file.write(p.offset, data)

	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	if err != nil {
		s.drop(err)
	}
	if s.end != nil {
		s.release(p)
		return s.end
	}

	s.parts = append(s.parts, p)
	s.changed.Signal()
	return nil
}

// reserve returns a place in a file, which must be released.
func (s *Spool) reserve(length int) (part, error) {
	st := s.store
	bytes := int64(length)
	isDiskFull := st.settings.SpareDisk() < bytes

	st.mu.Lock()
	defer st.mu.Unlock()
	if isDiskFull {
		s.drop(ErrFull)
	}
	s.makeRoom(bytes)
	if s.end != nil {
		return part{}, s.end
	}

	if s.file == nil || s.file.bytes >= st.settings.DiskBytes/filesPerLimit {
		created, err := newFile(st.settings.Dir)
		if err != nil {
			s.drop(err)
			return part{}, err
		}
		s.file = created
	}

	p := part{file: s.file, offset: s.file.bytes, length: length}
	s.file.bytes += bytes
	s.file.parts++
	st.diskBytes += bytes
	st.onDisk[s] += bytes
	return p, nil
}

// makeRoom drops the spools with the largest files until more bytes fit, or until it has dropped this one. It needs the
// lock.
func (s *Spool) makeRoom(bytes int64) {
	st := s.store
	for s.end == nil && st.diskBytes+bytes > st.settings.DiskBytes {
		largest := s
		for other, size := range st.onDisk {
			if len(other.parts) > 0 && size > st.onDisk[largest] {
				largest = other
			}
		}
		largest.drop(ErrFull)
	}
}

// releaseFile closes a file after its last part. It needs the lock.
func (s *Spool) releaseFile(f *file) {
	f.parts--
	if f.parts > 0 {
		return
	}

	go f.handle.Close() // Freeing a large file's blocks takes too long for the lock.
	if s.file == f {
		s.file = nil
	}

	st := s.store
	st.diskBytes -= f.bytes
	st.onDisk[s] -= f.bytes
	if st.onDisk[s] == 0 {
		delete(st.onDisk, s)
	}
}

func newFile(dir string) (*file, error) {
	var secret [32]byte
	rand.Read(secret[:])
	key, err := aes.NewCipher(secret[:])
	if err != nil {
		return nil, err
	}

	handle, err := spill.NewFile(dir)
	if err != nil {
		return nil, fmt.Errorf("create a file for unread rows: %w", err)
	}
	return &file{handle: handle, key: key}, nil
}

func (f *file) write(offset int64, data []byte) error {
	encrypted := make([]byte, len(data))
	f.keyStream(offset).XORKeyStream(encrypted, data)
	if _, err := f.handle.WriteAt(encrypted, offset); err != nil {
		return fmt.Errorf("write unread rows: %w", err)
	}
	return nil
}

func (f *file) read(offset int64, length int) ([]byte, error) {
	data := make([]byte, length)
	if _, err := f.handle.ReadAt(data, offset); err != nil {
		return nil, fmt.Errorf("read rows back from the disk: %w", err)
	}
	f.keyStream(offset).XORKeyStream(data, data)
	return data, nil
}

// keyStream returns the stream for the part at an offset. The offset is the counter's upper half, so no two parts share
// a counter.
func (f *file) keyStream(offset int64) cipher.Stream {
	var counter [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[:], uint64(offset))
	return cipher.NewCTR(f.key, counter[:])
}
