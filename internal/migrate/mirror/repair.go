package mirror

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/rebatch"
)

// repaired is migrate.Repair for a validated record of a batch.
func repaired(r record.Record) (_ record.Record, changes []string) {
	decoded := kgo.Record{Timestamp: time.UnixMilli(r.Timestamp), Headers: decodeHeaders(r.Headers)}
	changes = migrate.Repair(&decoded)
	if len(changes) == 0 {
		return r, nil
	}
	r.Timestamp = decoded.Timestamp.UnixMilli()
	r.Headers = binary.AppendVarint(nil, int64(len(decoded.Headers)))
	for _, h := range decoded.Headers {
		r.Headers = record.AppendHeader(r.Headers, h.Key, h.Value)
	}
	return r, changes
}

func decodeHeaders(section []byte) (headers []kgo.RecordHeader) {
	number := func() int64 {
		value, size := binary.Varint(section)
		section = section[size:]
		return value
	}
	field := func() []byte {
		size := number()
		if size < 0 {
			return nil
		}
		content := section[:size]
		section = section[size:]
		return content
	}
	for range number() {
		name := field()
		headers = append(headers, kgo.RecordHeader{Key: string(name), Value: field()})
	}
	return headers
}

// repairAll returns batches in which every record is repaired, and reports each change.
func repairAll(batches []byte, report func(offset int64, change string)) ([]byte, error) {
	var out rebatch.Builder
	for _, raw := range eachBatch(batches) {
		changed := false
		err := eachRecord(raw, func(r *record.Record, _ batch.Codec) {
			_, changes := repaired(*r)
			for _, change := range changes {
				changed = true
				report(r.Offset, change)
			}
		})
		if err == nil && changed {
			err = eachRecord(raw, func(r *record.Record, codec batch.Codec) {
				stored, _ := repaired(*r)
				out.Put(&stored, codec)
			})
			out.Finish()
		}
		if err != nil {
			return nil, err
		}
		if !changed {
			out.Keep(raw)
		}
	}
	return out.Finish(), nil
}
