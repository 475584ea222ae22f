package compress

import (
	"bytes"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
)

// largeValue is the size in bytes up to which a value is decoded into a buffer that grows as needed. Growing allocates
// several times the final size, so a small, damaged frame that expands without end could take several times the limit.
const largeValue = 16 << 20

// decodeLarge measures a value before it allocates a buffer for it.
func (c Codec) decodeLarge(dst, frame []byte, limit int, d *Dictionary) ([]byte, error) {
	if c.statesSize(frame) {
		return c.decode(dst, frame, limit, d)
	}

	r, err := c.newReader(bytes.NewReader(frame), d)
	if err != nil {
		return nil, err
	}
	size, err := io.Copy(io.Discard, io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if size > int64(limit) {
		return nil, ErrTooLong
	}

	// The decoders want spare room for their last step, which is at most one LZ4 block.
	return c.decode(slices.Grow(dst, int(size)+lz4Block), frame, limit, d)
}

// statesSize reports whether a value's size is known without decoding its frame.
func (c Codec) statesSize(frame []byte) bool {
	if c != Zstd {
		return c == None
	}
	_, err := FrameSize(frame)
	return err == nil
}

// newReader returns a reader of a frame's value.
func (c Codec) newReader(frame io.Reader, d *Dictionary) (io.Reader, error) {
	switch c {
	case Gzip:
		return gzip.NewReader(frame)
	case Snappy:
		return s2.NewReader(frame), nil
	case LZ4:
		return lz4.NewReader(frame), nil
	case Zstd:
		r := newZstdReader(d).zr
		return r, r.Reset(frame)
	}
	return frame, nil
}
