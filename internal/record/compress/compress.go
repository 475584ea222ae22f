// Package compress encodes and decodes stored values. Each value is one frame in its codec's standard format, with no
// korvet-specific marker, so that stock tools can read it.
//
// Package batch shares its gzip and LZ4 code.
//
// zstd uses libzstd when cgo is enabled and pure Go otherwise. Each can decode the other's frames.
package compress

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// Codec is how a topic's values are stored.
type Codec uint8

// The codecs. None stores values unchanged.
const (
	None   Codec = iota
	Gzip         // RFC 1952
	Snappy       // the framing format
	LZ4          // the LZ4 frame format
	Zstd         // RFC 8878, with a dictionary where there is one
)

var names = [...]string{None: "none", Gzip: "gzip", Snappy: "snappy", LZ4: "lz4", Zstd: "zstd"}

// Parse parses a value of storage.compression.type.
func Parse(name string) (Codec, error) {
	if i := slices.Index(names[:], name); i >= 0 {
		return Codec(i), nil
	}
	return None, fmt.Errorf("parse codec: unknown codec %q", name)
}

// String is the codec's name.
func (c Codec) String() string { return names[c] }

// Decoding errors. A malformed frame gives an error that wraps ErrCorrupt.
var (
	ErrCorrupt = errors.New("the value is not a frame of its topic's codec")
	ErrTooLong = errors.New("the value is longer than allowed")
)

// UnknownDictionaryError means that a frame needs a dictionary other than the one supplied.
type UnknownDictionaryError struct{ ID uint32 }

func (e *UnknownDictionaryError) Error() string {
	return fmt.Sprintf("the value needs zstd dictionary %d", e.ID)
}

// Append appends value's frame to dst. An empty value has an empty frame. d applies only to Zstd and may be nil. An
// incompressible value grows by 9 to 25 bytes.
func (c Codec) Append(dst, value []byte, d *Dictionary) []byte {
	if len(value) == 0 {
		return dst
	}
	switch c {
	case Gzip:
		return AppendGzip(dst, value, gzipDefault)
	case Snappy:
		return appendSnappy(dst, value)
	case LZ4:
		return appendLZ4(dst, value)
	case Zstd:
		return appendCheckedZstd(dst, value, d)
	}
	return append(dst, value...)
}

// Decode appends a frame's value to dst. It returns ErrTooLong if the value exceeds limit bytes, and an
// *UnknownDictionaryError if a zstd frame names a dictionary other than d. A frame that names no dictionary ignores d.
func (c Codec) Decode(dst, frame []byte, limit int, d *Dictionary) ([]byte, error) {
	if len(frame) == 0 {
		return dst, nil
	}

	start := len(dst)
	out, err := c.decode(dst, frame, min(limit, largeValue), d)
	if errors.Is(err, ErrTooLong) && limit > largeValue {
		out, err = c.decodeLarge(dst, frame, limit, d)
	}

	var unknown *UnknownDictionaryError
	switch {
	case err == nil && len(out)-start <= limit:
		return out, nil
	case err == nil:
		return dst, ErrTooLong
	case errors.Is(err, ErrTooLong), errors.As(err, &unknown):
		return dst, err
	}
	return dst, fmt.Errorf("%w: %s: %w", ErrCorrupt, c, err)
}

func (c Codec) decode(dst, frame []byte, limit int, d *Dictionary) ([]byte, error) {
	switch c {
	case Gzip:
		return DecodeGzip(dst, frame, limit)
	case Snappy:
		return decodeSnappy(dst, frame, limit)
	case LZ4:
		return DecodeLZ4(dst, frame, limit)
	case Zstd:
		return decodeZstd(dst, frame, limit, d)
	}
	if len(frame) > limit {
		return nil, ErrTooLong
	}
	return append(dst, frame...), nil
}

// minRead is the smallest buffer, in bytes, that readAll passes to a reader.
const minRead = 512

// readAll appends r's content to dst. It fails beyond limit bytes, and its memory use is bounded by limit plus a
// constant.
func readAll(dst []byte, r io.Reader, limit int) ([]byte, error) {
	start := len(dst)
	for {
		if cap(dst)-len(dst) < minRead {
			read := len(dst) - start
			dst = slices.Grow(dst, min(max(read, minRead), limit+minRead-read))
		}
		n, err := r.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		switch {
		case len(dst)-start > limit:
			return nil, ErrTooLong
		case err == io.EOF:
			return dst, nil
		case err != nil:
			return nil, err
		}
	}
}
