package compress

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/bits"
	"slices"
	"strings"

	"github.com/klauspost/compress/s2"
)

// The snappy framing format is a stream identifier followed by chunks. A chunk has a type byte and a three-byte length.
// Data chunks add the masked CRC-32C of their uncompressed content.
const (
	snappyIdentifier   = "\xff\x06\x00\x00sNaPpY"
	snappyCompressed   = 0x00
	snappyUncompressed = 0x01
	snappyIsIdentifier = 0xff
	snappyHeaderSize   = 4
	snappyCRCSize      = 4
	snappyChunk        = 64 << 10 // maximum uncompressed bytes of a chunk
)

var (
	errSnappy  = errors.New("bad chunk")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// snappyCRC is the masked checksum of a chunk's data.
func snappyCRC(b []byte) uint32 {
	return bits.RotateLeft32(crc32.Checksum(b, castagnoli), 17) + 0xa282ead8
}

func appendSnappy(dst, value []byte) []byte {
	dst = append(dst, snappyIdentifier...)
	for len(value) > 0 {
		part := value[:min(len(value), snappyChunk)]
		value = value[len(part):]
		at := len(dst)
		maxLen := s2.MaxEncodedLen(len(part))
		dst = slices.Grow(dst, snappyHeaderSize+snappyCRCSize+maxLen)[:at+snappyHeaderSize+snappyCRCSize]
		kind := byte(snappyCompressed)
		packed := s2.EncodeSnappy(dst[len(dst):len(dst)+maxLen], part)
		if len(packed) >= len(part) {
			kind, packed = snappyUncompressed, part
		}
		binary.LittleEndian.PutUint32(dst[at:], uint32(len(packed)+snappyCRCSize)<<8|uint32(kind))
		binary.LittleEndian.PutUint32(dst[at+snappyHeaderSize:], snappyCRC(part))
		dst = append(dst, packed...)
	}
	return dst
}

func decodeSnappy(dst, frame []byte, limit int) ([]byte, error) {
	if !strings.HasPrefix(string(frame[:min(len(frame), len(snappyIdentifier))]), snappyIdentifier) {
		return nil, errSnappy
	}
	left := limit
	for len(frame) > 0 {
		if len(frame) < snappyHeaderSize {
			return nil, errSnappy
		}
		head := binary.LittleEndian.Uint32(frame)
		kind, size := byte(head), int(head>>8)
		frame = frame[snappyHeaderSize:]
		if size > len(frame) {
			return nil, errSnappy
		}
		body := frame[:size]
		frame = frame[size:]
		var err error
		before := len(dst)
		switch {
		case kind == snappyCompressed || kind == snappyUncompressed:
			dst, err = appendSnappyChunk(dst, body, kind, left)
		case kind != snappyIsIdentifier || string(body) != snappyIdentifier[snappyHeaderSize:]:
			err = errSnappy // korvet writes no chunk that may be skipped, so this is one whose type is damaged.
		}
		if err != nil {
			return nil, err
		}
		left -= len(dst) - before
	}
	return dst, nil
}

// appendSnappyChunk appends the data of one chunk and checks its sum.
func appendSnappyChunk(dst, body []byte, kind byte, left int) ([]byte, error) {
	if len(body) < snappyCRCSize {
		return nil, errSnappy
	}
	sum, data := binary.LittleEndian.Uint32(body), body[snappyCRCSize:]
	size := len(data)
	if kind == snappyCompressed {
		var err error
		size, err = s2.DecodedLen(data)
		if err != nil {
			return nil, err
		}
	}
	switch {
	case size > snappyChunk:
		return nil, errSnappy
	case size > left:
		return nil, ErrTooLong
	}
	at := len(dst)
	dst = slices.Grow(dst, size)[:at+size]
	if kind == snappyUncompressed {
		copy(dst[at:], data)
	} else if _, err := s2.Decode(dst[at:], data); err != nil {
		return nil, err
	}
	if snappyCRC(dst[at:]) != sum {
		return nil, errSnappy
	}
	return dst, nil
}
