// Package resp implements Redis's RESP2 protocol: a buffered reader that hot paths parse in place, a small reply tree
// for other callers, and a command writer.
package resp

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/bits"
)

// Limits of a reply. A bulk string may be as long as Redis allows by default, which is well above the largest record.
const (
	maxBulk     = 512 << 20
	maxItem     = maxBulk + 1024
	maxElements = 1 << 20
	maxDepth    = 8
	maxLine     = 64 << 10
	firstBuffer = 32 << 10
	// A buffer above keepBuffer is released once it is empty. This size holds a batch of the default limit.
	keepBuffer = 2 << 20
)

// ErrProtocol means that a reply is not RESP2 or exceeds the limits. The connection is unusable afterwards.
var ErrProtocol = errors.New("redis protocol error")

var errLine = fmt.Errorf("%w: line longer than %d bytes", ErrProtocol, maxLine)

// Reader buffers a connection's replies. Slices it returns are valid until the next call that may read.
type Reader struct {
	// OnError, if set, is called for each error reply.
	OnError func(Error)

	src   io.Reader
	buf   []byte
	r, w  int
	first int // initial size of the buffer
}

// NewReader returns a reader of src with a small buffer.
func NewReader(src io.Reader) *Reader { return NewReaderSize(src, firstBuffer) }

// NewReaderSize returns a reader of src with a buffer of n bytes, which grows to the largest item parsed at once.
func NewReaderSize(src io.Reader, n int) *Reader {
	return &Reader{src: src, buf: make([]byte, n), first: n}
}

// Buffered returns the bytes that were read and not yet discarded.
func (r *Reader) Buffered() []byte { return r.buf[r.r:r.w] }

// Discard drops the first n buffered bytes.
func (r *Reader) Discard(n int) {
	r.r += n
	if r.r == r.w {
		r.r, r.w = 0, 0
		if len(r.buf) > keepBuffer {
			r.buf = make([]byte, r.first)
		}
	}
}

// More reads until at least n bytes are buffered. It always reads at least one byte.
func (r *Reader) More(n int) error {
	if n <= r.w-r.r {
		n = r.w - r.r + 1
	}
	if n > maxItem {
		return fmt.Errorf("%w: item of %d bytes is too large", ErrProtocol, n)
	}
	r.reserve(n)
	for r.w-r.r < n {
		m, err := r.src.Read(r.buf[r.w:])
		r.w += m
		if err != nil && r.w-r.r < n {
			return err
		}
	}
	return nil
}

// need is More, but does not read if n bytes are buffered.
func (r *Reader) need(n int) error {
	if n <= r.w-r.r {
		return nil
	}
	return r.More(n)
}

// skip drops the next n bytes without growing the buffer.
func (r *Reader) skip(n int) error {
	for n > r.w-r.r {
		n -= r.w - r.r
		r.r, r.w = 0, 0
		if err := r.More(1); err != nil {
			return err
		}
	}
	r.r += n
	return nil
}

func (r *Reader) reserve(n int) {
	if r.r+n <= len(r.buf) && r.w < len(r.buf) {
		return
	}
	if n <= len(r.buf) {
		r.w = copy(r.buf, r.buf[r.r:r.w])
		r.r = 0
		return
	}

	// The next power of two would waste much beside a large record.
	grown := make([]byte, min(1<<bits.Len(uint(n-1)), n+max(n/8, keepBuffer)))
	r.w = copy(grown, r.buf[r.r:r.w])
	r.buf, r.r = grown, 0
}

// Line returns the next line without its CRLF and discards it.
func (r *Reader) Line() ([]byte, error) {
	for seen := 0; ; {
		b := r.Buffered()
		if i := bytes.IndexByte(b[seen:], '\n'); i >= 0 {
			end := seen + i
			if end > maxLine {
				return nil, errLine
			}
			if end == 0 || b[end-1] != '\r' {
				return nil, fmt.Errorf("%w: line without CR", ErrProtocol)
			}
			line := b[:end-1]
			r.r += end + 1 // not Discard: it may reuse the buffer while line is in use
			if r.OnError != nil && b[0] == '-' {
				r.OnError(Error(line[1:]))
			}
			return line, nil
		}
		seen = len(b)
		if seen > maxLine {
			return nil, errLine
		}
		if err := r.More(0); err != nil {
			return nil, err
		}
	}
}
