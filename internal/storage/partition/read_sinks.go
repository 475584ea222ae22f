package partition

import (
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// entrySink receives the log's entries in offset order.
type entrySink interface {
	// take reports whether it took the entry and wants more.
	take(e *redisstream.Entry) bool
	// remaining returns how many more bytes the sink wants. If it is negative, no further page is read.
	remaining() int
}

// scanFilter forwards the entries that belong to the log to a sink, and detects gaps.
type scanFilter struct {
	next, end int64 // offsets still to forward
	sink      entrySink
	holeEnd   int64          // missing offsets below it are known to be a hole
	gapEnd    int64          // offset of the page's first entry if an unexplained gap precedes it, else 0
	forwarded int            // entries forwarded from this page
	done      bool           // the end was reached, or the sink wants no more
	last      redisstream.ID // newest entry handled
	holes     bool           // offsets were missing between entries
	anchor    redisstream.ID // the previous page's last entry; if it recurs, the stream is still the same
	anchored  bool           // the anchor recurred
	err       error          // an entry could not be decoded
}

// beginPage forgets what the previous page showed.
func (f *scanFilter) beginPage() {
	f.BeginReply()
	f.gapEnd = 0
	f.anchor = redisstream.ID{}
}

// BeginReply forgets what earlier replies showed: only a gap between two entries of one reply is certainly a hole.
func (f *scanFilter) BeginReply() { f.forwarded, f.anchored = 0, false }

// PutEntry implements redisstream.EntrySink.
func (f *scanFilter) PutEntry(e *redisstream.Entry) bool {
	offset := e.FirstOffset
	switch {
	case f.done:
		return false
	case e.Skipped(f.next):
		f.last = e.ID
		if e.ID == f.anchor {
			f.anchored = true
		}
		return true
	case offset > max(f.next, f.holeEnd) && f.forwarded == 0 && !f.anchored:
		f.gapEnd = offset
		return false
	case offset < f.end && e.Err() != nil:
		f.err = e.Err()
		return false
	case offset >= f.end || !f.sink.take(e):
		f.done = true
		return false
	}
	f.forwarded++
	f.holes = f.holes || offset > f.next
	f.next = e.LastOffset + 1
	f.last = e.ID
	return true
}

// refQueue wraps a sink and buffers a run of references, with the markers among them. Their batches are downloaded
// after the scan, because the scan holds a connection to Redis.
type refQueue struct {
	sink entrySink
	// skip reports whether the sink can handle a reference without its batch. It may be nil.
	skip       func(*redisstream.Entry) bool
	maxBytes   int64
	atLeastOne bool
	expectRefs bool // ask Redis for small pages

	held  []redisstream.Entry
	bytes int64
}

// take implements entrySink. Entries other than references and markers go to the sink, which rejects unknown kinds.
func (q *refQueue) take(e *redisstream.Entry) bool {
	if e.Kind == redisstream.ControlEntry {
		return q.takeMarker(e)
	}
	q.expectRefs = e.Kind == redisstream.RefEntry
	needsBatch := q.expectRefs && (q.skip == nil || !q.skip(e))
	if !needsBatch {
		return len(q.held) == 0 && q.sink.take(e)
	}
	mustTake := q.atLeastOne && len(q.held) == 0
	fits := mustTake || q.bytes+e.Ref.Length <= q.maxBytes
	if len(q.held) == maxRefs || !fits {
		return false
	}
	q.held = append(q.held, *e)
	q.bytes += e.Ref.Length
	return true
}

func (q *refQueue) takeMarker(e *redisstream.Entry) bool {
	switch len(q.held) {
	case 0:
		return q.sink.take(e)
	case maxRefs:
		return false
	}
	q.held = append(q.held, *e)
	return true
}

func (q *refQueue) remaining() int {
	switch {
	case len(q.held) >= maxRefs/2:
		return -1
	case q.expectRefs:
		return min(q.sink.remaining(), refPageBytes)
	}
	return q.sink.remaining()
}
