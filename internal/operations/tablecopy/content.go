package tablecopy

import (
	"bufio"
	"context"
	"errors"
	"hash/crc32"
	"io"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
)

// rangeBytes is the most that one request reads.
const rangeBytes = 8 << 20

// ErrChanged is an object that is gone, or shorter than it was.
var ErrChanged = errors.New("the object has changed")

// content is the bytes of a file, in memory or in a store.
type content interface {
	io.ReaderAt
	Size() int64
}

// object is content in a store, bound to the context of one copy.
type object struct {
	ctx      context.Context
	store    objstore.Store
	location string
	size     int64
}

func openObject(ctx context.Context, p movestate.Place, name string, size int64) content {
	return object{ctx: ctx, store: p.Store, location: p.Folder + name, size: size}
}

func (o object) Size() int64 { return o.size }

func (o object) ReadAt(p []byte, off int64) (int, error) {
	err := o.store.ReadRange(o.ctx, o.location, p, off)
	switch {
	case err == nil:
		return len(p), nil
	case errors.Is(err, objstore.ErrNotFound), errors.Is(err, objstore.ErrShort):
		return 0, ErrChanged
	}
	return 0, err
}

// stream reads content from its start, in large ranges.
func stream(c content) io.Reader {
	return bufio.NewReaderSize(io.NewSectionReader(c, 0, c.Size()), int(min(c.Size(), rangeBytes)))
}

// Stream reads an object of a known size. Its reads fail with ErrChanged if the store no longer has that many bytes.
func Stream(ctx context.Context, p movestate.Place, name string, size int64) io.Reader {
	return stream(openObject(ctx, p, name, size))
}

// Measure passes content to consume, and returns the size and the checksum of what that has read. The checksum is
// CRC-32C, which backups store. Unless progress is nil, it counts the bytes as they are read.
func Measure(content io.Reader, progress *Progress, consume func(io.Reader) error) (size int64, sum uint32, _ error) {
	m := &meter{content: content, progress: progress}
	err := consume(m)
	return m.size, m.sum, err
}

// Discard is the consumer for content that is only measured.
func Discard(content io.Reader) error {
	_, err := io.Copy(io.Discard, content)
	return err
}

type meter struct {
	content  io.Reader
	progress *Progress
	size     int64
	sum      uint32
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.content.Read(p)
	m.size += int64(n)
	m.sum = crc32.Update(m.sum, crc32.MakeTable(crc32.Castagnoli), p[:n])
	if m.progress != nil {
		m.progress.Advance(0, int64(n))
	}
	return n, err
}

func checksum(c content) (uint32, error) {
	_, sum, err := Measure(stream(c), nil, Discard)
	return sum, err
}
