package sim

import (
	"context"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// reader consumes the topic's current incarnation from the start, through random brokers.
type reader struct {
	w           *world
	incarnation int
	next        int64
}

// step reads once and checks the result.
func (r *reader) step() {
	w := r.w
	b := w.brokers[w.rnd.IntN(len(w.brokers))]
	if b.incarnation != len(w.incarnations)-1 {
		return
	}
	if r.incarnation != b.incarnation {
		r.incarnation, r.next = b.incarnation, 0
	}
	limit := 1 + w.rnd.IntN(400)
	res, err := b.Read(context.Background(), b.ref(),
		partition.ReadRequest{Offset: r.next, MaxBytes: limit, AtLeastOne: true}, nil)
	if err != nil {
		return
	}
	for rest := res.Batches; len(rest) > 0; {
		h, ok := batch.Peek(rest)
		if !ok {
			w.violation("a read returned a partial batch")
			return
		}
		for _, rec := range decode(rest[:h.Size]) {
			r.take(rec, res.Bounds)
		}
		rest = rest[h.Size:]
	}
}

// skippedRange is a range of offsets in which a reader found no record.
type skippedRange struct {
	incarnation int
	from, to    int64
}

func (r *reader) take(rec seenRecord, bounds partition.Bounds) {
	w := r.w
	if rec.offset < r.next {
		return // the first batch may begin before the offset asked for
	}
	w.stats.Reads++
	if rec.offset > r.next { // a broker whose fence lost its reply reports the gap after its next one
		w.skipped = append(w.skipped, skippedRange{len(w.incarnations), r.next, rec.offset})
	}
	if rec.offset >= bounds.HighWatermark {
		w.violation("a reader saw a record above the high watermark")
	}
	if w.opt.Replicas && rec.offset >= w.confirmed {
		w.violation("a reader saw a record that the replicas do not have")
	}
	if before, ok := w.seen[rec.offset]; ok && before != rec.value {
		w.trace("read", rec.offset, rec.value, "before", before)
		w.violation("a reader saw the record at an offset change")
	}
	w.seen[rec.offset] = rec.value
	r.next = rec.offset + 1
}

type seenRecord struct {
	offset int64
	value  string
}

// decode decodes a batch with franz-go, independently of korvet's decoder.
func decode(raw []byte) []seenRecord {
	var b kmsg.RecordBatch
	if err := b.ReadFrom(raw); err != nil {
		panic(err)
	}
	if b.Attributes&0x20 != 0 && b.ProducerID >= 0 {
		return []seenRecord{markerRecord(b.FirstOffset)}
	}
	if b.Attributes&0x20 != 0 { // consumers skip control batches
		return nil
	}
	var out []seenRecord
	for rest := b.Records; len(rest) > 0; {
		length, n := binary.Varint(rest)
		var rec kmsg.Record
		if err := rec.ReadFrom(rest[:n+int(length)]); err != nil {
			panic(err)
		}
		rest = rest[n+int(length):]
		out = append(out, seenRecord{b.FirstOffset + int64(rec.OffsetDelta), string(rec.Value)})
	}
	return out
}
