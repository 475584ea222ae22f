package mirror

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// committed returns the batches of a response that hold committed records from an offset on, and the offset after all
// that the response covers. It reuses the response's memory, and decompresses nothing but old messages.
func committed(resp *kmsg.FetchResponseTopicPartition, from int64) (batches []byte, next int64, err error) {
	data, next := resp.RecordBatches, from
	if batch.BeginsWithOldMessage(data) {
		return convertMessages(data, from)
	}
	aborts := resp.AbortedTransactions
	aborting := map[int64]bool{}
	slices.SortFunc(aborts, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	kept := 0
	for at := 0; batch.FrameSize(data[at:]) > 0 && !batch.BeginsWithOldMessage(data[at:]); {
		h, whole := batch.Peek(data[at:])
		if !whole {
			return nil, from, batch.ErrCorrupt
		}
		for ; len(aborts) > 0 && aborts[0].FirstOffset <= h.LastOffset; aborts = aborts[1:] {
			aborting[aborts[0].ProducerID] = true
		}
		raw := data[at : at+h.Size]
		switch txn := batch.TxnOf(raw); {
		case batch.IsControl(raw):
			delete(aborting, txn.ProducerID)
		case h.Count == 0, h.LastOffset < from, txn.Transactional && aborting[txn.ProducerID]:
		case kept == at:
			kept += h.Size
		default:
			kept += copy(data[kept:], raw)
		}
		at += h.Size
		next = max(next, h.LastOffset+1)
	}
	return data[:kept], next, nil
}

// Copyable returns the committed records of a response from an offset on, as the batches of a mirror's append, and the
// offset after all that the response covers.
func Copyable(resp *kmsg.FetchResponseTopicPartition, from int64) (batches []byte, next int64, err error) {
	batches, next, err = committed(resp, from)
	if err == nil {
		batches, _, err = forTarget(batches, from, false)
	}
	return batches, next, err
}

// convertMessages is committed for the messages of magic 0 and 1 that data begins with.
func convertMessages(data []byte, from int64) (batches []byte, next int64, err error) {
	var out rebuilder
	decompressor := kgo.DefaultDecompressor()
	next = from
	for err == nil && batch.BeginsWithOldMessage(data) {
		message := &kmsg.FetchResponseTopicPartition{RecordBatches: data[:batch.FrameSize(data)]}
		data = data[len(message.RecordBatches):]
		var records []*kgo.Record // several if it is compressed
		var end int64
		records, end, err = kafkaadmin.Decode("", message, next, kafkaadmin.ReadCommitted, decompressor)
		for _, r := range records {
			ms := r.Timestamp.UnixMilli()
			out.put(&record.Record{Offset: r.Offset, Timestamp: ms, Key: r.Key, Value: r.Value}, batch.None)
		}
		out.finish()
		next = max(next, end)
	}
	return out.finish(), next, err
}

// forTarget returns committed batches as the target takes them, and counts their records. Batches pass unchanged unless
// they have gaps or begin below an offset, or all is set.
func forTarget(batches []byte, from int64, all bool) (_ []byte, records int64, _ error) {
	var out rebuilder
	unchanged := 0 // leading bytes
	for rest := batches; len(rest) > 0; {
		h, _ := batch.Peek(rest)
		raw := rest[:h.Size]
		rest = rest[h.Size:]
		if all || h.BaseOffset < from || h.Span() != int64(h.Count) {
			if out.batches == nil {
				out.batches = append(make([]byte, 0, len(batches)), batches[:unchanged]...)
			}
			n, err := out.putAll(raw, from)
			if err != nil {
				return nil, 0, err
			}
			records += n
			continue
		}
		records += int64(h.Count)
		if out.batches == nil {
			unchanged += h.Size
		} else {
			out.keep(raw)
		}
	}
	if out.batches == nil {
		return batches, records, nil
	}
	return out.finish(), records, nil
}

// rebuiltBytes bounds a rebuilt batch before compression, unless it has a single record.
const rebuiltBytes = 256 << 10

// rebuilder writes records to batches that begin and end with a record. Its callers finish the open batch where one of
// the source's ends: the batch layout serves batches whole, and a fetch must begin no earlier than at the source.
type rebuilder struct {
	batches []byte
	builder batch.Builder
	open    bool
	base    int64 // of the open batch
}

func (b *rebuilder) put(r *record.Record, codec batch.Codec) {
	if b.open && r.Offset-b.base < math.MaxInt32 && b.builder.Put(r) {
		return
	}
	b.builder.Reset(b.finish(), batch.BuildOptions{Codec: codec, Level: batch.DefaultLevel, MaxBytes: rebuiltBytes})
	b.builder.Put(r)
	b.open, b.base = true, r.Offset
}

// putAll adds a batch's records from an offset on, and counts them.
func (b *rebuilder) putAll(raw []byte, from int64) (records int64, _ error) {
	err := eachRecord(raw, func(r *record.Record, codec batch.Codec) {
		if r.Offset >= from {
			b.put(r, codec)
			records++
		}
	})
	b.finish()
	return records, err
}

// keep adds a batch as it is.
func (b *rebuilder) keep(raw []byte) { b.batches = append(b.finish(), raw...) }

// finish ends the open batch and returns all of them.
func (b *rebuilder) finish() []byte {
	if b.open {
		b.batches = b.builder.Finish()
		b.open = false
	}
	return b.batches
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
