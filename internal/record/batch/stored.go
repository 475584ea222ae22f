package batch

import (
	"encoding/binary"

	"github.com/korvet-io/korvet/internal/record"
)

// maxStoredBytes bounds the decompressed records of a stored batch. It is not the producers' limit, which may have been
// lowered since the batch was accepted.
const maxStoredBytes = 1 << 30

// Verify checks that raw is exactly one undamaged batch, without decoding its records. Errors wrap ErrCorrupt.
func Verify(raw []byte) (Header, error) {
	h, ok := Peek(raw)
	switch {
	case !ok || h.Size != len(raw):
		return h, refuse(ErrCorrupt, "%d bytes are not one whole batch", len(raw))
	case raw[atMagic] != magicV2:
		return h, refuse(ErrCorrupt, "magic %d is unknown", raw[atMagic])
	case binary.BigEndian.Uint32(raw[atCRC:]) != checksum(raw):
		return h, refuse(ErrCorrupt, "the CRC does not match")
	case h.BaseOffset < 0 || h.LastOffset < h.BaseOffset || h.Count < 1:
		return h, refuse(ErrCorrupt, "%d records at offsets %d to %d", h.Count, h.BaseOffset, h.LastOffset)
	}
	return h, nil
}

// Open decompresses a stored batch and validates its records, for a Cursor. Its offsets may have gaps. Open neither
// checks the CRC nor changes raw. The caller should Release the batch.
func Open(raw []byte) (*Batch, error) { return openStored(raw, false) }

// OpenForeign is Open for a batch that Kafka has stored, whose header keys need not be UTF-8.
func OpenForeign(raw []byte) (*Batch, error) { return openStored(raw, true) }

func openStored(raw []byte, anyHeaderKey bool) (*Batch, error) {
	h, ok := Peek(raw)
	if !ok {
		return nil, refuse(ErrCorrupt, "%d bytes are not a whole batch", len(raw))
	}
	b := newBatch(raw[:h.Size])
	b.Codec = h.Codec
	b.anyHeaderKey = anyHeaderKey
	err := b.openRecords(Limits{MaxDecompressed: maxStoredBytes})
	if err == nil {
		err = b.validateRecords(int(h.LastOffset-h.BaseOffset) + 1 - int(h.Count))
	}
	if err != nil {
		b.Release()
		return nil, err
	}
	if h.LogAppendTime {
		b.setAppendTime(h.MaxTimestamp)
	}
	return b, nil
}

// Filter calls keep for each record and returns how many it accepted. If that is some but not all, raw is a new batch
// of them. As in Kafka's log cleaner, it keeps the codec, the producer, and the first and last offset.
func (b *Batch) Filter(keep func(*record.Record) bool) (raw []byte, kept int32) {
	records := newBuffer()
	defer records.release()
	largest := b.MinTimestamp
	c := b.Cursor()
	var r record.Record
	for rest := c.records; c.Next(&r); rest = c.records {
		if keep(&r) {
			records.b = append(records.b, rest[:len(rest)-len(c.records)]...)
			kept++
			largest = max(largest, r.Timestamp)
		}
	}
	if kept == 0 || kept == b.Count {
		return nil, kept
	}
	raw = b.Codec.compress(append(raw, b.Raw[:HeaderSize]...), records.b, DefaultLevel)
	putInt64(raw, atMaxTimestamp, largest)
	putInt32(raw, atCount, kept)
	Seal(raw)
	return raw, kept
}
