package compress

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/zstd"
)

const (
	// zstdWindow is the pure Go encoder's window, which bounds its memory to a few megabytes.
	zstdWindow = 64 << 10
	// zstdMaxWindow is the largest window accepted in a frame without a content size. It is the zstd tool's own limit.
	zstdMaxWindow = 128 << 20
	// zstdBlock is the maximum content of a block, and minBlockSize its minimum encoded size: the header and one byte.
	zstdBlock    = 128 << 10
	minBlockSize = 4
)

var errFrame = errors.New("not one frame")

// FrameSize returns the content size in a zstd frame's header. Frames from this package always have one.
func FrameSize(frame []byte) (int, error) {
	var h zstd.Header
	if err := h.Decode(frame); err != nil {
		return 0, err
	}
	if h.Skippable || !h.HasFCS || h.FrameContentSize > math.MaxInt32 {
		return 0, errFrame
	}
	return int(h.FrameContentSize), nil
}

// AppendZstdFast appends the zstd frame of a block of many values to dst, at the fastest level. An empty block has no
// frame.
func AppendZstdFast(dst, block []byte) []byte {
	if len(block) == 0 {
		return dst
	}
	return appendZstdFast(dst, block)
}

// appendCheckedZstd appends a frame that ends with a checksum of its content (RFC 8878, section 3.1.1). libzstd's
// binding has no option for that.
func appendCheckedZstd(dst, value []byte, d *Dictionary) []byte {
	const descriptorAt, checksumFlag = 4, 1 << 2
	start := len(dst)
	dst = appendZstd(dst, value, d)
	dst[start+descriptorAt] |= checksumFlag
	return binary.LittleEndian.AppendUint32(dst, uint32(xxhash.Sum64(value)))
}

func decodeZstd(dst, frame []byte, limit int, d *Dictionary) ([]byte, error) {
	var h zstd.Header
	if err := h.Decode(frame); err != nil {
		return nil, err
	}
	switch {
	case h.Skippable:
		return nil, errFrame
	case h.DictionaryID == 0:
		d = nil
	case d == nil || d.id != h.DictionaryID:
		return nil, &UnknownDictionaryError{h.DictionaryID}
	}
	if !h.HasFCS {
		return streamZstd(dst, frame, limit, d)
	}
	if h.FrameContentSize > uint64(max(limit, 0)) {
		return nil, ErrTooLong
	}
	size := int(h.FrameContentSize)
	if size > (len(frame)/minBlockSize+1)*zstdBlock { // check before allocating: no valid frame expands that much
		return nil, errFrame
	}
	dst = slices.Grow(dst, size+1) // libzstd needs a non-empty output buffer
	out, err := decodeSized(dst, frame, size, d)
	if err == nil && len(out) != len(dst)+size {
		err = errFrame
	}
	return out, err
}

type zstdReader struct {
	src bytes.Reader
	zr  *zstd.Decoder
}

// zstdReaders decode frames without a dictionary, in the caller's goroutine.
var zstdReaders = sync.Pool{New: func() any { return newZstdReader(nil) }}

func newZstdReader(d *Dictionary) *zstdReader {
	options := []zstd.DOption{
		zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdMaxWindow),
		zstd.WithDecodeAllCapLimit(true),
	}
	if d != nil {
		options = append(options, zstd.WithDecoderDicts(d.blob))
	}
	zr, err := zstd.NewReader(nil, options...)
	if err != nil {
		panic("compress: zstd decoder options: " + err.Error()) // they are constants; the dictionary is valid
	}
	return &zstdReader{zr: zr}
}

// streamZstd decodes a frame without a content size.
func streamZstd(dst, frame []byte, limit int, d *Dictionary) ([]byte, error) {
	pool := d.readerPool()
	r := pool.Get().(*zstdReader)
	defer pool.Put(r)
	defer r.src.Reset(nil)
	r.src.Reset(frame)
	if err := r.zr.Reset(&r.src); err != nil {
		return nil, err
	}
	return readAll(dst, r.zr, limit)
}
