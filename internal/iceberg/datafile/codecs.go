package datafile

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/pierrec/lz4/v4"
)

// readStream fills dst from a decompressing reader, which must end there. Reading to the end also verifies a trailing
// checksum.
func readStream(dst []byte, r io.Reader) ([]byte, error) {
	if _, err := io.ReadFull(r, dst); err != nil {
		return nil, err
	}
	more, err := io.Copy(io.Discard, io.LimitReader(r, 1))
	if more > 0 {
		err = fmt.Errorf("more than %d bytes", len(dst))
	}
	return dst, err
}

// readHadoopLZ4 fills dst and reports whether src is in Hadoop's framing: blocks that begin with their uncompressed
// size and consist of length-prefixed LZ4 chunks. Sizes are 32 bits, big-endian.
func readHadoopLZ4(dst, src []byte) bool {
	size := func() (int64, bool) {
		if len(src) < 4 {
			return 0, false
		}
		n := binary.BigEndian.Uint32(src)
		src = src[4:]
		return int64(n), true
	}
	for len(src) > 0 {
		left, ok := size()
		if !ok || left > int64(len(dst)) {
			return false
		}
		for left > 0 {
			stored, ok := size()
			if !ok || stored > int64(len(src)) {
				return false
			}
			n, err := lz4.UncompressBlock(src[:stored], dst[:left:left])
			if err != nil {
				return false
			}
			dst, src = dst[n:], src[stored:]
			left -= int64(n)
		}
	}
	return len(dst) == 0
}
