package datafile

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/korvet-io/korvet/internal/record/compress"
)

// These limit the sizes that a page header may claim.
const (
	maxPageBytes  = 256 << 20 // bytes, uncompressed; more than record.MaxBytes
	maxPageValues = 8 << 20
	maxRatio      = 40_000  // compression ratio of a page above 1 MiB: zstd's maximum
	brotliRatio   = 2 << 20 // Brotli stores a run of 16 MiB in about a dozen bytes
)

// Kinds of pages.
const (
	pageData       = 0
	pageIndex      = 1
	pageDictionary = 2
	pageDataV2     = 3
)

type pageHeader struct {
	kind                int64
	raw, stored         int64
	crc                 uint32
	checked             bool // it has a checksum
	values, encoding    int64
	levelEncodings      [2]int64 // definition, repetition; only in v1 pages
	defBytes, repBytes  int64    // only in v2 pages
	notCompressed, body bool     // body: the type-specific header is present
}

// readPageHeader decodes a page header and returns its size. An error may also mean that b holds only part of it.
func readPageHeader(b []byte) (h pageHeader, size int, err error) {
	t := thrift{b: b}
	t.structure(wireStruct, func(id int16, kind byte) bool {
		switch id {
		case 1:
			h.kind = t.int(kind)
		case 2:
			h.raw = t.int(kind)
		case 3:
			h.stored = t.int(kind)
		case 4:
			h.crc, h.checked = uint32(t.int(kind)), true
		case 5, 7:
			h.body = true
			t.structure(kind, h.version1(&t))
		case 8:
			h.body = true
			t.structure(kind, h.version2(&t))
		default:
			return false
		}
		return true
	})
	if t.bad {
		return h, 0, fmt.Errorf("%w: malformed page header", ErrCorrupt)
	}
	return h, len(b) - len(t.b), h.check()
}

func (h *pageHeader) version1(t *thrift) func(int16, byte) bool {
	return func(id int16, kind byte) bool {
		switch id {
		case 1:
			h.values = t.int(kind)
		case 2:
			h.encoding = t.int(kind)
		case 3, 4:
			if kind == wireTrue || kind == wireFalse { // of a dictionary: whether it is sorted
				return false
			}
			h.levelEncodings[id-3] = t.int(kind)
		default:
			return false
		}
		return true
	}
}

func (h *pageHeader) version2(t *thrift) func(int16, byte) bool {
	return func(id int16, kind byte) bool {
		switch id {
		case 1:
			h.values = t.int(kind)
		case 4:
			h.encoding = t.int(kind)
		case 5:
			h.defBytes = t.int(kind)
		case 6:
			h.repBytes = t.int(kind)
		case 7:
			h.notCompressed = kind == wireFalse
		default:
			return false
		}
		return true
	}
}

func (h *pageHeader) check() error {
	switch {
	case h.kind != pageIndex && !h.body:
		return fmt.Errorf("%w: page of kind %d without its header", ErrCorrupt, h.kind)
	case h.raw < 0 || h.raw > maxPageBytes || h.stored < 0 || h.stored > maxPageBytes:
		return fmt.Errorf("%w: page of %d bytes, %d uncompressed: at most %d",
			ErrCorrupt, h.stored, h.raw, maxPageBytes)
	case h.values < 0 || h.values > maxPageValues:
		return fmt.Errorf("%w: page of %d values: at most %d", ErrCorrupt, h.values, maxPageValues)
	case h.defBytes < 0 || h.repBytes < 0 || h.defBytes > h.stored || h.repBytes > h.stored-h.defBytes ||
		h.defBytes+h.repBytes > h.raw:
		return fmt.Errorf("%w: levels of %d and %d bytes in a page of %d", ErrCorrupt, h.repBytes, h.defBytes, h.stored)
	}
	return nil
}

// nextPage splits the first page off b and verifies its checksum.
func nextPage(b []byte) (h pageHeader, body, rest []byte, err error) {
	h, n, err := readPageHeader(b)
	if err != nil {
		return h, nil, nil, err
	}
	if h.stored > int64(len(b)-n) {
		return h, nil, nil, fmt.Errorf("%w: page of %d bytes, but only %d remain", ErrCorrupt, h.stored, len(b)-n)
	}
	body, rest = b[n:n+int(h.stored)], b[n+int(h.stored):]
	if h.checked && crc32.ChecksumIEEE(body) != h.crc {
		return h, nil, nil, fmt.Errorf("%w: checksum of a page is %08x, not %08x",
			ErrCorrupt, crc32.ChecksumIEEE(body), h.crc)
	}
	return h, body, rest, nil
}

// zstdDecoder never writes beyond the capacity of its destination.
var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecodeAllCapLimit(true),
		zstd.WithDecoderMaxMemory(maxPageBytes))
})

// Codecs of Parquet.
const (
	codecNone   = 0
	codecSnappy = 1
	codecGzip   = 2
	codecBrotli = 4
	codecLZ4    = 5
	codecZstd   = 6
	codecLZ4Raw = 7
)

// pageSlack is the granularity of page buffers, so that a file's similarly sized pages can reuse one buffer.
const pageSlack = 8 << 10

// decompress returns the size bytes of a page, decompressed into *buf, which it resizes as needed. For an uncompressed
// page it returns src itself. It allocates no more than size calls for.
func decompress(codec int64, buf *[]byte, src []byte, size int64) (plain []byte, err error) {
	switch {
	case codec == codecNone:
		plain = src
	case size > 1<<20+maxRatio*int64(len(src)) && (codec != codecBrotli || size > brotliRatio*int64(len(src))):
		err = fmt.Errorf("implausible size: %d bytes from %d compressed", size, len(src))
	case size > 0: // an empty page may have no frame
		// libzstd needs one spare byte. An oversized buffer is replaced, because a block may keep it.
		if have := int64(cap(*buf)); have <= size || have > 2*size+pageSlack {
			*buf = make([]byte, 0, size+1+pageSlack-(size+1)%pageSlack)
		}
		plain, err = uncompress(codec, (*buf)[:size+1], src)
	}
	if err == nil && int64(len(plain)) != size {
		err = fmt.Errorf("%d bytes instead of %d", len(plain), size)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: decompress page: %w", ErrCorrupt, err)
	}
	return plain, nil
}

// uncompress fills all of buf except its last byte.
func uncompress(codec int64, buf, src []byte) ([]byte, error) {
	size := len(buf) - 1
	dst := buf[:0:size]
	switch codec {
	case codecZstd:
		if n, err := compress.FrameSize(src); err == nil && n == size {
			return compress.Zstd.Decode(buf[:0:size+1], src, n, nil)
		}
		d, err := zstdDecoder()
		if err != nil {
			return nil, err
		}
		return d.DecodeAll(src, dst)
	case codecSnappy:
		if n, err := snappy.DecodedLen(src); err != nil || n != cap(dst) {
			return nil, fmt.Errorf("snappy block of %d bytes: %v", n, err)
		}
		return snappy.Decode(dst[:cap(dst)], src)
	case codecGzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, err
		}
		return readStream(dst[:size], r)
	case codecBrotli:
		return readStream(dst[:size], brotli.NewReader(bytes.NewReader(src)))
	case codecLZ4:
		if readHadoopLZ4(dst[:size], src) {
			return dst[:size], nil
		}
		fallthrough // some writers put a bare block under this codec
	case codecLZ4Raw:
		n, err := lz4.UncompressBlock(src, dst[:cap(dst)])
		return dst[:max(n, 0)], err
	}
	return nil, fmt.Errorf("codec %d is not supported", codec)
}
