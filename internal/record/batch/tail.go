package batch

import "github.com/korvet-io/korvet/internal/record"

// AppendTail appends the records of a stored batch from an offset on, in a batch that begins with the first of them. It
// keeps the codec, the leader epoch, the timestamps and the transaction, but not the producer's sequence. level is that
// of the codec. raw must not be a marker.
func AppendTail(dst, raw []byte, from int64, level int) ([]byte, error) {
	whole, err := Open(raw)
	if err != nil {
		return dst, err
	}
	defer whole.Release()
	h, _ := Peek(raw)
	opt := BuildOptions{LeaderEpoch: h.LeaderEpoch, Codec: h.Codec, Level: level, Txn: TxnOf(raw)}
	var builder Builder
	builder.Reset(dst, opt)
	var r record.Record
	for c := whole.Cursor(); c.Next(&r); {
		if r.Offset < from {
			continue
		}
		fitted := builder.Put(&r)
		if !fitted { // after a negative timestamp, which takes no others
			builder.Reset(builder.Finish(), opt)
			builder.Put(&r)
		}
	}
	return builder.Finish(), nil
}
