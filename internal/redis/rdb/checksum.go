package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
)

// jones is the polynomial of Redis's CRC-64.
const jones = 0x95ac9329ac4bc9b5

// Checker compares the snapshot that is written to it with the checksum at its end.
type Checker struct {
	table *crc64.Table
	crc   uint64
	last  []byte // the last eight bytes
}

// NewChecker returns a Checker for one snapshot.
func NewChecker() *Checker {
	return &Checker{table: crc64.MakeTable(jones), last: make([]byte, crc64.Size)}
}

func (c *Checker) Write(p []byte) (int, error) {
	c.crc = ^crc64.Update(^c.crc, c.table, p) // Unlike Go, Redis does not invert the sum before and after.
	c.last = append(c.last, p[max(0, len(p)-crc64.Size):]...)
	c.last = c.last[len(c.last)-crc64.Size:]
	return len(p), nil
}

// Intact reports whether a server would accept the checksum. Data that is followed by its CRC has the CRC 0, and a
// stored 0 means that the writer has computed none.
func (c *Checker) Intact() bool { return c.crc == 0 || binary.LittleEndian.Uint64(c.last) == 0 }

// ErrNoEnd means that a snapshot is cut off or damaged, or has no checksum.
var ErrNoEnd = errors.New("the snapshot's end was not found")

// Length returns the size of the snapshot that in begins with. It may read further. The format states no size, but ends
// with the opcode 0xff and the checksum, which is where the CRC of all bytes becomes 0.
func Length(in io.Reader) (int64, error) {
	const endOpcode = 0xff
	table := crc64.MakeTable(jones)
	chunk := make([]byte, 64<<10)
	var crc, lastEight uint64
	atEnd := false
	for read := int64(0); ; {
		n, err := in.Read(chunk)
		for i, b := range chunk[:n] {
			ninthLast := lastEight >> 56
			lastEight = lastEight<<8 | uint64(b)
			crc = table[byte(crc)^b] ^ crc>>8

			// After data that ends with 0xff, a checksum whose last byte is 0 also seems to end a byte earlier.
			wasAtEnd := atEnd
			atEnd = crc == 0 && ninthLast == endOpcode
			if wasAtEnd && !atEnd {
				return read + int64(i), nil
			}
		}
		read += int64(n)

		switch {
		case errors.Is(err, io.EOF) && atEnd:
			return read, nil
		case errors.Is(err, io.EOF):
			return 0, ErrNoEnd
		case err != nil:
			return 0, err
		}
	}
}
