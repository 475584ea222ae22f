// Package stored reads a partition's records from Redis in any process, without leading the partition. A [Reader] walks
// the segments, resolves references and leaves out markers and aborted records. A [ValueDecoder] undoes the compression
// at rest.
//
// Fetches need batches and not records, so package partition has its own scan, and shares only the ValueDecoder.
package stored

import (
	"context"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// ReplyBytes is the size of the replies that a Reader gets from a distant Redis, where round trips limit its speed.
const ReplyBytes = 1 << 20

// Log is the Redis that holds the records; redisstream.Store implements it. It is safe for concurrent use.
type Log interface {
	redisstream.PageReader
	redisstream.AbortReader
	Seek(ctx context.Context, stream string, offset int64) (redisstream.ID, bool, error)
	ReadStatuses(ctx context.Context, keys []redisstream.Keys) ([]redisstream.PartitionStatus, error)
}

// Range is the offsets [From, End) of a partition. From must not be below the status's local start. End must not be
// above its last stable offset, or records of open transactions are taken for committed.
type Range struct {
	Keys      redisstream.Keys
	Status    *redisstream.PartitionStatus
	From, End int64
}

// segments returns the segments that hold the range, none of which ends after it. The last one may be the open segment.
func (r Range) segments() []redisstream.Segment {
	var list []redisstream.Segment
	next := r.From
	for _, seg := range r.Status.SegmentsFrom(r.From) {
		if next >= r.End {
			break
		}
		seg.Last = min(seg.Last, r.End-1)
		list = append(list, seg)
		next = seg.Last + 1
	}
	if next < r.End {
		list = append(list, redisstream.Segment{
			Number: r.Status.Open, State: openState, Last: r.End - 1, Referenced: r.Status.Referenced,
		})
	}
	return list
}

// openState tells the open segment from the sealed ones in the result of segments.
const openState = "open"

func isOpen(seg redisstream.Segment) bool { return seg.State == openState }

// stream returns the key of one of the range's segments.
func (r Range) stream(seg redisstream.Segment) string {
	if isOpen(seg) {
		return r.Keys.Stream
	}
	return r.Keys.Segment(seg.Number)
}

// position moves a scanner to its next offset in a segment, and makes it end with the segment.
func (r Range) position(ctx context.Context, log Log, scan *redisstream.Scanner, seg redisstream.Segment) error {
	var from redisstream.ID
	if scan.Next > seg.Base {
		id, found, err := log.Seek(ctx, r.stream(seg), scan.Next)
		if err != nil {
			return err
		}
		if found { // otherwise the segment's last records, or all of them, were removed
			from = id
		}
	}
	scan.Open(r.stream(seg), from)
	scan.End = seg.Last + 1
	scan.PageBytes = ReplyBytes
	if seg.HasReferences() {
		scan.PageBytes = redisstream.PageBytes // a decoded reference is several times its size in the reply
	}
	return nil
}

// EachReference passes the range's references to visit, in order, until it returns false. visit runs while a connection
// is held. The references of a segment that is sealed or dropped meanwhile may be left out.
func (r Range) EachReference(ctx context.Context, log Log, visit func(*redisstream.Entry) bool) error {
	wanted := true
	scan := redisstream.Scanner{Keys: r.Keys, Next: r.From, Take: func(e *redisstream.Entry) bool {
		if e.Kind == redisstream.RefEntry {
			wanted = visit(e)
		}
		return wanted
	}}
	for _, seg := range r.segments() {
		if !seg.HasReferences() {
			continue
		}
		err := r.position(ctx, log, &scan, seg)
		for more := true; more && err == nil; {
			more, err = scan.Read(ctx, log)
		}
		if err != nil || !wanted {
			return err
		}
	}
	return nil
}
