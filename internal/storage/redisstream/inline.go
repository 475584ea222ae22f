package redisstream

import (
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// inlineMark is what Referenced starts at if a segment's first batch of the shared layout is inline. Workers of every
// version then copy and drop the segment as early as one with references. No reference is that short.
const inlineMark = 1

// HasReferences reports whether any of the segment's entries may refer to an L0 object.
func (s Segment) HasReferences() bool { return s.Referenced > inlineMark }

// inline reports whether the append has an inline batch.
func (a *Append) inline() bool {
	return slices.ContainsFunc(a.Sources, func(s Source) bool { return s.Inline })
}

// encodeInlineMark appends the command that sets inlineMark.
func (ap *Appender) encodeInlineMark(dst []byte) []byte {
	return resp.AppendCommand(dst, "HSETNX", ap.keys.Segments, referencedField, strconv.Itoa(inlineMark))
}
