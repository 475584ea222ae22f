package partition

import (
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// singleEntry reports whether the batch is stored as one entry.
func (pb *pendingBatch) singleEntry() bool { return pb.opt.Layout != record.RecordLayout }

// requiredLayout returns the layout that the partition must be marked for. Transactions need format 2, like the batch
// layout.
func (pb *pendingBatch) requiredLayout() record.Layout {
	if pb.batch.Transactional {
		return max(pb.opt.Layout, record.BatchLayout)
	}
	return pb.opt.Layout
}

// entries returns the number of stream entries that the batch becomes.
func (pb *pendingBatch) entries() int {
	if pb.singleEntry() {
		return 1
	}
	return int(pb.batch.Count)
}

// prepare compresses a batch for its layout. It runs in the producer's goroutine, without the partition's lock.
func (s *scope) prepare(pb *pendingBatch) {
	if pb.opt.Refusal != nil {
		return
	}
	if !pb.singleEntry() {
		pb.frames = s.compress(pb.batch, pb.opt.Values)
		return
	}
	if codec, _ := batch.ParseCodec(pb.opt.Values.Codec.String()); codec != batch.None && pb.batch.Codec == batch.None {
		plain := len(pb.batch.Raw)
		if packed, err := batch.Recompress(pb.batch, codec, batch.DefaultLevel); err == nil && len(packed.Raw) < plain {
			pb.batch = packed
		}
		s.env.observer.ValuesCompressed(s.ref, plain, len(pb.batch.Raw))
	}
	pb.batch.Release() // only Raw is needed from here on
	if pb.opt.Layout == record.SharedLayout && pb.opt.Route != Inline {
		pb.upload = &upload{}
	}
}

// stamp writes offset, leader epoch and append time into the batch.
func (pb *pendingBatch) stamp(base int64, epoch int32, ms uint64) {
	if pb.stamped {
		return
	}
	if pb.opt.LogAppendTime {
		pb.batch.StampAppendTime(int64(ms))
	}
	pb.batch.Stamp(base, epoch)
}

// source describes an item to the appender. A single-entry batch is stamped before each send, since a resend may get
// other offsets.
func (g *appendGroup) source(it *groupItem) redisstream.Source {
	pb := it.first
	if it.marker != nil { // the control batch is only for the cache
		pb.batch.Raw = batch.AppendMarker(pb.batch.Raw[:0], it.marker.Control, it.base, int64(g.append.Ms), g.epoch)
		return redisstream.Source{Marker: it.marker, Count: 1}
	}
	if !pb.singleEntry() {
		return redisstream.Source{
			Records: &it.cursor, Count: int(pb.batch.Count), WithTime: !pb.opt.LogAppendTime,
			Txn: batch.TxnOf(pb.batch.Raw),
		}
	}
	pb.stamp(it.base, g.epoch, g.append.Ms)
	if pb.upload != nil { // the stamp is only for the cache
		return redisstream.Source{Ref: &pb.upload.ref, Count: int(pb.batch.Count)}
	}
	return redisstream.Source{Batch: pb.batch.Raw, Count: int(pb.batch.Count), Inline: pb.opt.Route == Inline}
}
