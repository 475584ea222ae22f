package redisstream

import (
	"io"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// referencedField is the registry field that sums the lengths of the open segment's references. It can be too high,
// after a trim or a fenced append, but never too low.
const referencedField = "referenced"

// singleEntry reports whether the source becomes a single entry.
func (s *Source) singleEntry() bool { return s.Batch != nil || s.Ref != nil }

// entries returns the number of stream entries.
func (a *Append) entries() (n int) {
	for i := range a.Sources {
		if s := &a.Sources[i]; s.singleEntry() {
			n++
		} else {
			n += s.Count
		}
	}
	return n
}

// referenced returns the bytes that the append's references point to.
func (a *Append) referenced() (bytes int64) {
	for i := range a.Sources {
		if ref := a.Sources[i].Ref; ref != nil {
			bytes += ref.Length
		}
	}
	return bytes
}

// encodeSingleEntry writes dst and the XADD of a batch or a reference, and returns the buffer to continue with.
func (ap *Appender) encodeSingleEntry(w io.Writer, dst []byte, s *Source, id ID) ([]byte, error) {
	name, value := batchField, s.Batch
	if s.Ref != nil {
		name, value = refField, s.Ref.Append(make([]byte, 0, l0ref.MaxSize))
	}
	before := len(dst)
	ap.enc.begin(id.Ms, int64(id.Seq))
	dst = resp.AppendBulk(appendField(append(dst, ap.enc.heads[1]...), ap.enc.id), name)
	dst = append(strconv.AppendInt(append(dst, '$'), int64(len(value)), 10), "\r\n"...)
	ap.enc.next()
	ap.sizes.next = id
	ap.sizes.add(ap.enc.replySize(len(dst) - before + len(value) + len("\r\n")))

	_, err := w.Write(dst)
	if err == nil {
		_, err = w.Write(value)
	}
	return append(dst[:0], "\r\n"...), err
}

// flushChunk writes dst once it is large enough, and returns the buffer to continue with.
func flushChunk(w io.Writer, dst []byte) ([]byte, error) {
	if len(dst) < writeChunkBytes {
		return dst, nil
	}
	_, err := w.Write(dst)
	return dst[:0], err
}
