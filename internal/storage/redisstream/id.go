package redisstream

import (
	"fmt"
	"strconv"
	"strings"
)

// ID is a stream entry's id: the time of its append and its last offset. The sequence before offset 0 is 2^64 - 1.
type ID struct {
	Ms  uint64
	Seq uint64
}

// BeforeFirst is the sequence of an empty log that starts at offset 0.
const BeforeFirst = ^uint64(0)

// ParseID parses "<ms>-<seq>".
func ParseID(s string) (ID, error) {
	ms, seq, ok := strings.Cut(s, "-")
	if !ok {
		return ID{}, fmt.Errorf("parse id %q: no dash", s)
	}
	m, err := strconv.ParseUint(ms, 10, 64)
	if err != nil {
		return ID{}, fmt.Errorf("parse id %q: %w", s, err)
	}
	n, err := strconv.ParseUint(seq, 10, 64)
	if err != nil {
		return ID{}, fmt.Errorf("parse id %q: %w", s, err)
	}
	return ID{m, n}, nil
}

// Append appends the id's text to dst.
func (id ID) Append(dst []byte) []byte {
	dst = strconv.AppendUint(dst, id.Ms, 10)
	dst = append(dst, '-')
	return strconv.AppendUint(dst, id.Seq, 10)
}

func (id ID) String() string { return string(id.Append(nil)) }

// After reports whether id is greater than other in Redis's order.
func (id ID) After(other ID) bool {
	if id.Ms != other.Ms {
		return id.Ms > other.Ms
	}
	return id.Seq > other.Seq
}

// EndOffset returns the log end offset, which is the next offset to write, given the last sequence.
func EndOffset(seq uint64) int64 { return int64(seq + 1) }

// SeqBefore returns the sequence that precedes an offset.
func SeqBefore(offset int64) uint64 { return uint64(offset) - 1 }
