package worker

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// batchTrimStep bounds a trim step in a sealed segment that may hold batches, because the registry does not record how
// many entries such a segment has.
const batchTrimStep = 16

// offsetAfterBytes returns the offset after the oldest entries of a stream that together use at most the given bytes.
// It reads them, because they may be much larger than the stream's mean. Streams with references are only dropped whole.
func (r *retention) offsetAfterBytes(ctx context.Context, t *tick.Target, number, bytes int64) (int64, error) {
	hasReferences := func(seg redisstream.Segment) bool { return seg.Number == number && seg.Referenced > 0 }
	openWithReferences := number < 0 && t.Status.Referenced > 0
	if openWithReferences || slices.ContainsFunc(t.Status.Segments, hasReferences) {
		return t.Status.LogStart, nil
	}
	from, found, err := r.redis.Seek(ctx, streamOf(t, number), t.Status.LogStart)
	scan := redisstream.Scanner{Keys: t.Keys, Next: t.Status.LogStart, End: t.End()}
	scan.Take = func(e *redisstream.Entry) bool {
		bytes -= int64(e.Size + e.Size/4) // Redis's allocator rounds up by at most a quarter
		return bytes >= 0
	}
	scan.Open(streamOf(t, number), from)
	for more := found; more && err == nil; {
		more, err = scan.Read(ctx, r.redis)
	}
	return scan.Next, err
}

// trimmedRecords returns how many records were in the entries just trimmed from a stream. It counts an entry as one
// record if compaction leaves gaps, or if Redis does not respond.
func (r *retention) trimmedRecords(ctx context.Context, t *tick.Target, number, entries int64) int64 {
	if entries == 0 || t.Status.Layout == record.RecordLayout || t.Config.CompactsInRedis() {
		return entries
	}
	before, after := t.Status.FirstOffset, t.Status.LogStart
	if number >= 0 {
		before, _ = offsetRange(t, number)
	}
	first, found, err := r.redis.FirstAt(ctx, streamOf(t, number), 0)
	if err != nil {
		return entries
	}
	if found {
		after = min(after, int64(first.Seq))
	}
	return max(entries, after-before)
}
