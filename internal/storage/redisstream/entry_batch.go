package redisstream

import (
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// ErrUnresolved means that a reference's records were requested without its batch.
var ErrUnresolved = errors.New("the entry's records are in an L0 object")

// decodeBatch fills in an entry from its batch field.
func (e *Entry) decodeBatch(raw []byte) {
	h, err := batch.Verify(raw)
	if err == nil && h.LastOffset != e.LastOffset {
		err = fmt.Errorf("its batch ends at offset %d", h.LastOffset)
	}
	if err != nil {
		e.Kind, e.damage = UnsupportedEntry, err
		return
	}
	e.Kind, e.Batch = BatchEntry, raw
	e.FirstOffset = h.BaseOffset
	e.Txn = batch.TxnOf(raw)
}

// decodeRef fills in an entry from its ref field.
func (e *Entry) decodeRef(value []byte) {
	ref, err := l0ref.Parse(value)
	if err == nil && int64(ref.Count)-1 > e.LastOffset {
		err = fmt.Errorf("its %d records would begin below offset 0", ref.Count)
	}
	if err != nil {
		e.Kind, e.damage = UnsupportedEntry, err
		return
	}
	e.Kind, e.Ref = RefEntry, ref
	e.FirstOffset = e.LastOffset - int64(ref.Count) + 1
}

// Resolve turns a RefEntry into a BatchEntry, given the verified bytes that it refers to. It stamps raw in place.
func (e *Entry) Resolve(raw []byte, leaderEpoch int32) {
	batch.Stamp(raw, e.FirstOffset, leaderEpoch)
	if e.Ref.LogAppendTime {
		batch.StampAppendTime(raw, int64(e.ID.Ms))
	}
	e.Kind, e.Batch = BatchEntry, raw
	e.Txn = batch.TxnOf(raw)
}

// eachBatchRecord implements EachRecord for an entry that holds a batch.
func (e *Entry) eachBatchRecord(from int64, visit func(*record.Record) bool) (all bool, err error) {
	b, err := e.OpenBatch()
	if err != nil {
		return false, err
	}
	defer b.Release()
	c, r := b.Cursor(), record.Record{}
	for c.Next(&r) {
		if r.Offset >= from && !visit(&r) {
			return false, nil
		}
	}
	return true, nil
}
