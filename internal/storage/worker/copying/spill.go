package copying

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// maxDownloads is how many GETs of L0 objects run at a time, if they fit in memory.
const maxDownloads = 32

// spill keeps a window's objects in a local file, so that each is downloaded once however many partitions it holds. An
// object is downloaded when a reader first comes near it. A nil spill has no objects. It is safe for concurrent use.
type spill struct {
	objects *l0.Objects
	extents map[l0ref.Object]*extent
	file    *os.File

	ctx       context.Context
	stop      context.CancelFunc
	downloads sync.WaitGroup
	queue     chan *extent // has space for all
	memory    *semaphore.Weighted
	capacity  int64
	buffers   sync.Pool
}

// newSpill takes over a window. memory bounds the bytes of the downloads in progress; one always runs.
func newSpill(ctx context.Context, objects *l0.Objects, w *window, dir string, memory int64) (*spill, error) {
	file, err := createUnlinked(dir)
	if err != nil {
		return nil, spillError(err)
	}
	position := int64(0)
	for _, e := range w.shrink() {
		e.position = position
		e.done = make(chan struct{})
		position += e.to - e.from
	}
	s := &spill{
		objects: objects, extents: w.extents, file: file,
		queue: make(chan *extent, len(w.extents)), memory: semaphore.NewWeighted(memory), capacity: memory,
	}
	s.ctx, s.stop = context.WithCancel(ctx)
	for range min(maxDownloads, len(w.extents)) {
		s.downloads.Go(func() {
			for e := range s.queue {
				e.err = s.download(e)
				close(e.done)
			}
		})
	}
	return s, nil
}

// createUnlinked creates a file without a name, whose space is freed even if the process is killed.
func createUnlinked(dir string) (*os.File, error) {
	if dir != "" {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
	}
	file, err := os.CreateTemp(dir, "korvet-spill-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// spillError names the settings in place of the file, whose name differs in every round.
func spillError(err error) error {
	if path, ok := errors.AsType[*os.PathError](err); ok {
		err = path.Err
	}
	return fmt.Errorf("use the spill file (see korvet.storage.worker.spill.directory and .max-bytes): %w", err)
}

// close frees the file. No reader is running.
func (s *spill) close() {
	s.stop()
	close(s.queue)
	s.downloads.Wait()
	_ = s.file.Close() // its contents are no longer needed
}

func (s *spill) download(e *extent) error {
	size := e.to - e.from
	if err := s.memory.Acquire(s.ctx, min(size, s.capacity)); err != nil {
		return err
	}
	defer s.memory.Release(min(size, s.capacity))
	buffer, _ := s.buffers.Get().(*[]byte)
	if buffer == nil || int64(len(*buffer)) < size || int64(len(*buffer)) > size+size/4 {
		fresh := make([]byte, size+size/16)
		buffer = &fresh
	}
	defer s.buffers.Put(buffer)
	data := (*buffer)[:size]
	if err := s.objects.ReadRange(s.ctx, e.object, data, e.from); err != nil {
		return err
	}
	if _, err := s.file.WriteAt(data, e.position); err != nil {
		return spillError(err)
	}
	return nil
}

// prefetch starts the download of a reference's object, and returns its extent, or nil if the window lacks the
// reference.
func (s *spill) prefetch(ref l0ref.Ref) *extent {
	if s == nil {
		return nil
	}
	e := s.extents[ref.Object]
	if e == nil || ref.Position < e.from || ref.End() > e.to {
		return nil
	}
	e.start.Do(func() { s.queue <- e })
	return e
}

// read returns a reference's verified batch, reusing buffer. It returns errWindowEnds for a reference outside the
// window, and errUnreadable if the object is missing or corrupt.
func (s *spill) read(ctx context.Context, ref l0ref.Ref, buffer []byte) ([]byte, error) {
	e := s.prefetch(ref)
	if e == nil {
		return nil, errWindowEnds
	}
	select {
	case <-e.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if e.err != nil { // the records before it are still committed, so a disk that is too small makes progress
		return nil, fmt.Errorf("%w: %w", errUnreadable, e.err)
	}
	raw := slices.Grow(buffer[:0], int(ref.Length))[:ref.Length]
	if _, err := s.file.ReadAt(raw, e.position+ref.Position-e.from); err != nil {
		return nil, spillError(err)
	}
	if err := s.objects.Verify(ref, raw); err != nil {
		return nil, fmt.Errorf("%w: %w", errUnreadable, err)
	}
	return raw, nil
}
