package rdb

import (
	"encoding/binary"
	"hash/crc64"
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
