package stored

import (
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Arena holds copies of records, which are valid until Reset. The zero value is ready for use.
type Arena struct{ bytes []byte }

// Keep replaces a record's key, value and headers with copies.
func (a *Arena) Keep(r *record.Record) {
	r.Key = a.copy(r.Key)
	r.Value = a.copy(r.Value)
	r.Headers = a.copy(r.Headers)
}

// copy preserves the difference between nil and empty.
func (a *Arena) copy(b []byte) []byte {
	if len(b) == 0 {
		return b[:0:0]
	}
	if cap(a.bytes)-len(a.bytes) < len(b) {
		// Earlier copies keep the old array alive.
		a.bytes = make([]byte, 0, max(redisstream.PageBytes, min(4*cap(a.bytes), ReplyBytes), len(b)))
	}
	from := len(a.bytes)
	a.bytes = append(a.bytes, b...)
	return a.bytes[from:len(a.bytes):len(a.bytes)]
}

// Reset makes the arena's memory available again, or lets go of it if it has grown for a large record.
func (a *Arena) Reset() {
	if cap(a.bytes) > ReplyBytes {
		a.bytes = nil
	}
	a.bytes = a.bytes[:0]
}
