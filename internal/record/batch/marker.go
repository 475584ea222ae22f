package batch

import "github.com/korvet-io/korvet/internal/record"

// AppendSkipMarker appends a control batch that moves a consumer past offset without delivering a record. It is a commit marker
// (KIP-98) of no producer: clients skip those, while several stall on an empty batch.
func AppendSkipMarker(dst []byte, offset int64, leaderEpoch int32) []byte {
	var b Builder
	b.Reset(dst, BuildOptions{LeaderEpoch: leaderEpoch})
	b.Put(&record.Record{
		Offset: offset, Timestamp: -1,
		Key:   []byte{0, 0, 0, 1},       // version 0, type COMMIT
		Value: []byte{0, 0, 0, 0, 0, 0}, // version 0, coordinator epoch 0
	})
	out := b.Finish()
	putInt16(out[len(dst):], atAttributes, controlBit|transactionalBit)
	sealCRC(out[len(dst):])
	return out
}
