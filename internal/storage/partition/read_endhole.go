package partition

import (
	"context"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// skipToEnd responds to a read that has only deleted records left below the high watermark. A consumer advances only by
// the batches it receives, so without a marker it would never reach the end.
func (s *snapshot) skipToEnd(req ReadRequest, dst []byte) []byte {
	epoch, _ := epochOf(s.epochs, s.high-1)
	out := batch.AppendSkipMarker(dst, s.high-1, epoch)
	fits := req.AtLeastOne || len(out)-len(dst) <= req.MaxBytes
	if s.partial || !fits {
		return dst
	}
	return out
}

// deletedToEnd reports whether Redis certainly has no record from offset to the high watermark. An empty read does not
// prove that: a roll or a failover during the read gives one too. So the scan is repeated between two equal reads of
// the registry.
func (r *logReader) deletedToEnd(ctx context.Context, s snapshot, offset int64) bool {
	identity := r.env.localStore.IdentityOf(r.keys.Stream)
	before, err := r.reload(ctx)
	if err != nil || redisstream.EndOffset(before.LastSeq) < s.high {
		return false
	}
	s.registry = before
	var probe entryProbe
	if err := r.scan(ctx, s, offset, s.high, &probe); err != nil || probe.found {
		return false
	}
	after, err := r.reload(ctx)
	return err == nil && r.env.localStore.IdentityOf(r.keys.Stream) == identity && after.TopicID == r.topicID &&
		after.Open == before.Open && after.LastSeq == before.LastSeq && max(after.LocalStart, after.LogStart) <= offset
}

// entryProbe stops a scan at its first entry.
type entryProbe struct{ found bool }

func (e *entryProbe) take(*redisstream.Entry) bool {
	e.found = true
	return false
}

func (e *entryProbe) remaining() int { return 1 }
