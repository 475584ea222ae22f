package mirror

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/rebatch"
)

// committed is rebatch.Committed for a response, which may also hold old messages.
func committed(resp *kmsg.FetchResponseTopicPartition, from int64) (batches []byte, next int64, err error) {
	if batch.BeginsWithOldMessage(resp.RecordBatches) {
		return convertMessages(resp.RecordBatches, from)
	}

	var aborts []rebatch.Abort
	for _, a := range resp.AbortedTransactions {
		aborts = append(aborts, rebatch.Abort{ProducerID: a.ProducerID, First: a.FirstOffset})
	}
	return rebatch.Committed(resp.RecordBatches, aborts, from)
}

// convertMessages is committed for the messages of magic 0 and 1 that data begins with.
func convertMessages(data []byte, from int64) (batches []byte, next int64, err error) {
	var out rebatch.Builder
	decompressor := kgo.DefaultDecompressor()
	next = from
	for err == nil && batch.BeginsWithOldMessage(data) {
		message := &kmsg.FetchResponseTopicPartition{RecordBatches: data[:batch.FrameSize(data)]}
		data = data[len(message.RecordBatches):]
		var records []*kgo.Record // several if it is compressed
		var end int64
		records, end, err = kafkaadmin.Decode("", message, next, kafkaadmin.ReadCommitted, decompressor)
		for _, r := range records {
			out.Put(&record.Record{
				Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), LogAppendTime: r.Attrs.TimestampType() == 1,
				Key: r.Key, Value: r.Value,
			}, batch.None)
		}
		out.Finish()
		next = max(next, end)
	}
	return out.Finish(), next, err
}

// open checks a batch and decompresses it.
func open(raw []byte) (b *batch.Batch, _ error) {
	h, err := batch.Verify(raw)
	if err == nil {
		b, err = batch.OpenForeign(raw)
	}
	if err != nil {
		return nil, kafkaadmin.Permanent(batchError{h.BaseOffset, h.LastOffset, err})
	}
	return b, nil
}

// eachBatch yields the whole batches that data begins with.
func eachBatch(data []byte) iter.Seq2[batch.Header, []byte] {
	return func(yield func(batch.Header, []byte) bool) {
		for h, whole := batch.Peek(data); whole && yield(h, data[:h.Size]); h, whole = batch.Peek(data) {
			data = data[h.Size:]
		}
	}
}

// eachRecord visits the records of batches. Each is valid only during its visit.
func eachRecord(batches []byte, visit func(*record.Record, batch.Codec)) error {
	var r record.Record
	for _, raw := range eachBatch(batches) {
		opened, err := open(raw)
		if err != nil {
			return err
		}
		for c := opened.Cursor(); c.Next(&r); {
			visit(&r, opened.Codec)
		}
		opened.Release()
	}
	return nil
}
