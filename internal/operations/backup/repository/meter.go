package repository

import (
	"hash"
	"io"

	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// meter takes the size and the checksum of what is read through it, and reports the progress.
type meter struct {
	content  io.Reader
	progress *tablecopy.Progress
	size     int64
	sum      hash.Hash32
}

func newMeter(content io.Reader, p *tablecopy.Progress) *meter {
	return &meter{content: content, progress: p, sum: tablecopy.NewChecksum()}
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.content.Read(p)
	m.size += int64(n)
	m.sum.Write(p[:n])
	m.progress.Advance(0, int64(n))
	return n, err
}

func discard(content io.Reader) error {
	_, err := io.Copy(io.Discard, content)
	return err
}
