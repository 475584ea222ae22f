package batch

import (
	"math"

	"github.com/korvet-io/korvet/internal/record"
)

// ParseCopied is Parse for a batch from another log, which keeps its offsets and timestamps. Offsets may be missing
// between its records, but not at its ends. The batch's producer and transaction are removed in place, because their
// state stays behind.
func ParseCopied(raw []byte, lim Limits) (*Batch, error) {
	lim = lim.withDefaults()
	h, err := Verify(raw)
	switch {
	case err != nil:
		return nil, err
	case IsControl(raw):
		return nil, refuse(ErrInvalidRecord, "clients must not write control batches")
	case h.Span() < int64(h.Count) || h.Span() > math.MaxInt32:
		return nil, refuse(ErrInvalidRecord, "%d records at offsets %d to %d", h.Count, h.BaseOffset, h.LastOffset)
	case !h.Codec.known():
		return nil, refuse(ErrUnsupportedCompression, "%v", h.Codec)
	case int(h.Count) > lim.MaxRecords:
		return nil, refuse(ErrTooManyRecords, "%d records, at most %d are allowed", h.Count, lim.MaxRecords)
	}
	b := &Batch{
		Raw: raw, Codec: h.Codec, BaseTimestamp: int64At(raw, atBaseTimestamp), ProducerID: -1, ProducerEpoch: -1,
		BaseSequence: -1, Count: h.Count, Holes: int32(h.Span()) - h.Count,
	}
	if err = b.openRecords(lim); err == nil {
		err = b.checkCopiedRecords(h)
	}
	if err != nil {
		b.Release()
		return nil, err
	}
	b.removeProducer()
	return b, nil
}

func (b *Batch) checkCopiedRecords(h Header) error {
	if err := b.validateRecords(int(b.Holes)); err != nil {
		return err
	}
	if h.LogAppendTime {
		b.setAppendTime(h.MaxTimestamp)
	}
	if b.Holes > 0 {
		c, r := b.Cursor(), record.Record{}
		c.Next(&r)
		first := r.Offset
		for range b.Count - 1 {
			c.Next(&r)
		}
		if first != h.BaseOffset || r.Offset != h.LastOffset {
			return refuse(ErrInvalidRecord, "the batch at offsets %d to %d must begin and end with a record",
				h.BaseOffset, h.LastOffset)
		}
	}
	return b.checkTimestamps()
}

// removeProducer makes the header that of a plain producer's batch, with the records' max timestamp.
func (b *Batch) removeProducer() {
	before := [HeaderSize]byte(b.Raw)
	putInt16(b.Raw, atAttributes, int16At(b.Raw, atAttributes)&(codecMask|appendTimeBit))
	putInt64(b.Raw, atMaxTimestamp, b.MaxTimestamp)
	putInt64(b.Raw, atProducerID, -1)
	putInt16(b.Raw, atProducerEpoch, -1)
	putInt32(b.Raw, atBaseSequence, -1)
	if before != [HeaderSize]byte(b.Raw) {
		sealCRC(b.Raw)
	}
}

// Span returns the number of offsets that the batch covers, including those without a record.
func (h Header) Span() int64 { return h.LastOffset - h.BaseOffset + 1 }
