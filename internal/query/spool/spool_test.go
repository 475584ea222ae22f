package spool

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

const partBytes = 100

// newStore returns a store with limits in parts, which must be empty again when the test ends.
func newStore(t *testing.T, inMemory, onDisk int64) *Store {
	st := NewStore(Settings{
		MemoryBytes: inMemory * partBytes, DiskBytes: onDisk * partBytes, Dir: t.TempDir(), SpareDisk: func() int64 { return 1 << 40 },
	})
	t.Cleanup(func() {
		if st.memoryBytes != 0 || st.diskBytes != 0 || len(st.onDisk) != 0 {
			t.Errorf("%d bytes in memory and %d on the disk are left", st.memoryBytes, st.diskBytes)
		}
	})
	return st
}

func numbered(i int) []byte { return fmt.Appendf(nil, "%0*d", partBytes, i) }

func fill(s *Spool, parts int) error {
	for i := range parts {
		if _, err := s.Write(numbered(i)); err != nil {
			return err
		}
	}
	s.Finish(io.EOF)
	return nil
}

func expect(t *testing.T, s *Spool, parts int, end error) {
	t.Helper()
	for i := 0; ; i++ {
		data, err := s.Next()
		if err != nil {
			if i != parts || !errors.Is(err, end) {
				t.Errorf("got %d parts and %v, want %d and %v", i, err, parts, end)
			}
			return
		}
		if !bytes.Equal(data, numbered(i)) {
			t.Errorf("part %d is %q", i, data)
		}
	}
}

func TestReadersGetEveryPartInOrderWhileItIsWritten(t *testing.T) {
	st := newStore(t, 5, 10_000)
	var all sync.WaitGroup
	for range 4 {
		s := st.New()
		all.Go(func() { _ = fill(s, 2000) }) // The reader gets its error.
		all.Go(func() { expect(t, s, 2000, io.EOF) })
	}
	all.Wait()
}

func TestTheLargestUnreadResultGivesWay(t *testing.T) {
	st := newStore(t, 0, 100)
	large, medium, late, endless := st.New(), st.New(), st.New(), st.New()
	if err := errors.Join(fill(large, 70), fill(medium, 20), fill(late, 25)); err != nil {
		t.Fatal(err)
	}
	if err := fill(endless, 1000); !errors.Is(err, ErrFull) {
		t.Errorf("got %v", err)
	}

	expect(t, large, 0, ErrFull)
	expect(t, endless, 0, ErrFull)
	expect(t, medium, 20, io.EOF)
	expect(t, late, 25, io.EOF)
}

func TestOnlyUnreadPartsCount(t *testing.T) {
	s := newStore(t, 0, 20).New()
	for i := range 1000 {
		if _, err := s.Write(numbered(i)); err != nil {
			t.Fatal(err)
		}
		if i >= 10 {
			_, _ = s.Next()
		}
	}
	s.Drop(io.ErrClosedPipe)
	expect(t, s, 0, io.ErrClosedPipe)
}

func TestWithoutADiskASmallResultStillFits(t *testing.T) {
	for want, spoil := range map[string]func(*Settings){
		ErrFull.Error(): func(s *Settings) { s.SpareDisk = func() int64 { return 0 } },
		"create a file": func(s *Settings) { s.Dir = filepath.Join(os.DevNull, "spill") },
	} {
		st := newStore(t, 3, 100)
		spoil(&st.settings)
		unread, small := st.New(), st.New()
		if err := errors.Join(fill(unread, 3), fill(small, 1)); err != nil {
			t.Fatal(err)
		}
		if err := fill(st.New(), 2); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}

		expect(t, unread, 3, io.EOF)
		expect(t, small, 1, io.EOF)
		small.Drop(io.ErrClosedPipe)
		expect(t, small, 0, io.EOF)
	}
}

func TestFilesArePrivateNamelessAndEncrypted(t *testing.T) {
	st := newStore(t, 0, 1000)
	s := st.New()
	if err := fill(s, 3); err != nil {
		t.Fatal(err)
	}

	stored, _ := io.ReadAll(s.file.handle)
	info, _ := s.file.handle.Stat()
	names, _ := os.ReadDir(st.settings.Dir)
	if len(stored) != 2*partBytes || bytes.Contains(stored, []byte("00000000")) || info.Mode().Perm() != 0o600 || len(names) > 0 {
		t.Errorf("the folder has %v, and the file has the mode %v and %q", names, info.Mode(), stored)
	}
	expect(t, s, 3, io.EOF)
}
