package partition

import (
	"fmt"
	"sync"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// maxBatchBytes bounds a rebuilt batch. It is cached for other readers, who must take it whole whatever their limit.
const maxBatchBytes = 64 << 10

// largeReadBytes is the size from which a read ends once it is nearly full. Entries are larger than their records, so
// filling the rest would take several more round trips for a few percent.
const largeReadBytes = 512 << 10

// assembler rebuilds record batches from entries. A batch ends where the leader epoch, the kind of timestamp or the
// transaction changes.
type assembler struct {
	builder       batch.Builder
	epochs        []redisstream.Epoch
	out           []byte
	start         int // length of out before this read
	limit         int
	codec         batch.Codec
	level         int
	atLeastOne    bool // return the first record even if it exceeds the limit
	open          bool // the builder has records
	rebuilt       bool // some batch was built from records
	logAppendTime bool // the topic uses LogAppendTime
	timeHeader    bool // add each record's append time as a header
	withHeader    record.Record
	headers       []byte // backs withHeader.Headers
	opt           batch.BuildOptions
	txn           record.Txn // of the current entry
	epochEnd      int64      // offset at which the epoch of opt ends
	values        valueDecoder
	refs          refQueue

	request   ReadRequest
	lastBatch int // size of the latest batch that was copied whole
}

func (a *assembler) begin(epochs []redisstream.Epoch, req ReadRequest, dst []byte, maxValue int) {
	a.epochs = epochs
	a.out = dst
	a.start = len(dst)

	a.request = req
	a.limit = req.MaxBytes
	a.atLeastOne = req.AtLeastOne
	a.logAppendTime = req.LogAppendTime
	a.timeHeader = req.AppendTimeHeader
	a.codec, a.level = req.Codec, req.Level
	if req.NoZstd && a.codec == batch.Zstd {
		a.codec = batch.None
	}

	a.open = false
	a.rebuilt = false
	a.epochEnd = 0
	a.lastBatch = 0
	a.txn = record.Txn{}
	a.values.begin(req.Values, maxValue)
}

// take implements entrySink. An entry that cannot be served ends the read with a.values.err.
func (a *assembler) take(e *redisstream.Entry) bool {
	switch e.Kind {
	case redisstream.RecordEntry:
		return a.takeRecord(e)
	case redisstream.BatchEntry:
		return a.takeBatch(e)
	case redisstream.ControlEntry:
		return a.takeMarker(e)
	case redisstream.RefEntry, redisstream.ForeignEntry, redisstream.UnsupportedEntry:
		fallthrough // the refQueue and the scanFilter do not pass these on
	default:
		a.fail(e, e.KindError())
		return false
	}
}

// fail records that an entry is corrupt.
func (a *assembler) fail(e *redisstream.Entry, err error) {
	a.values.offset, a.values.entry = e.FirstOffset, e.ID
	a.values.err = fmt.Errorf("%w: %w", ErrCorruptValue, err)
}

func (a *assembler) takeRecord(e *redisstream.Entry) bool {
	a.txn = e.Txn
	a.flushIfIncompatible(e.Record.Offset)
	if !a.values.decode(e) {
		return false
	}
	rec := a.addTimeHeader(&e.Record, int64(e.ID.Ms))
	return a.put(rec, e.Size+len(rec.Headers)-len(e.Record.Headers))
}

// takeRemote adds a record from the remote tier. Only korvet's own data files have the types of their timestamps, and
// not the oldest of them. For the others, the topic's setting and the append time tell.
func (a *assembler) takeRemote(rec *record.Record, appendMs int64) bool {
	rec.LogAppendTime = rec.LogAppendTime || a.logAppendTime && rec.Timestamp == appendMs
	return a.takePlain(rec, appendMs)
}

// takePlain adds a record whose value is not compressed.
func (a *assembler) takePlain(rec *record.Record, appendMs int64) bool {
	a.flushIfIncompatible(rec.Offset)
	rec = a.addTimeHeader(rec, appendMs)
	return a.put(rec, len(rec.Key)+len(rec.Value)+len(rec.Headers)+recordOverhead)
}

// addTimeHeader returns the record with its append time as a header if the request asks for that, or else unchanged.
func (a *assembler) addTimeHeader(rec *record.Record, ms int64) *record.Record {
	if !a.timeHeader {
		return rec
	}
	a.withHeader = *rec
	a.headers = record.WithAppendTime(a.headers[:0], rec.Headers, ms)
	a.withHeader.Headers = a.headers
	return &a.withHeader
}

// recordOverhead is roughly a record's size in a batch, excluding its key, value and headers.
const recordOverhead = 12

// flushIfIncompatible ends the open batch if the record at offset cannot be part of it.
func (a *assembler) flushIfIncompatible(offset int64) {
	if a.open && (offset >= a.epochEnd || a.txn != a.opt.Txn) {
		a.flush()
	}
}

// put adds a record of roughly the given size. It reports false if that would exceed the limit.
func (a *assembler) put(rec *record.Record, bytes int) bool {
	if a.open {
		if a.size()+bytes > a.limit {
			return false
		}
		if a.builder.Put(rec) {
			return true
		}
	}
	if !a.beginBatch(batch.HeaderSize + bytes) {
		return false
	}
	a.opt = batch.BuildOptions{Codec: a.codec, Level: a.level, MaxBytes: maxBatchBytes, Txn: a.txn}
	a.opt.LeaderEpoch, a.epochEnd = epochOf(a.epochs, rec.Offset)
	a.builder.Reset(a.out, a.opt)
	a.open = true
	a.rebuilt = true
	return a.builder.Put(rec)
}

func (a *assembler) remaining() int {
	left := max(0, a.limit-a.size())
	if left < a.lastBatch { // the next batch would probably be read only to be discarded
		return -1
	}
	if a.limit >= largeReadBytes && left < a.limit/8 {
		return -1
	}
	return a.values.storedSize(left)
}

// size returns the bytes that this read has produced so far.
func (a *assembler) size() int {
	n := len(a.out) - a.start
	if a.open {
		n += a.builder.Len()
	}
	return n
}

func (a *assembler) flush() {
	if a.open {
		a.out = a.builder.Finish()
		a.open = false
	}
}

// finish returns the buffer given to begin, with the batches appended, and drops its references to it.
func (a *assembler) finish() []byte {
	a.flush()
	out := a.out
	a.out = nil
	a.epochs = nil
	a.withHeader = record.Record{}
	a.values.Reset()
	return out
}

// assemblers are pooled, so that a read need not allocate a builder and its buffers.
var assemblers = sync.Pool{New: func() any { return new(assembler) }}

// accepts reports whether the consumer may get a stored batch with this codec unchanged.
func (r *ReadRequest) accepts(codec batch.Codec) bool {
	return !r.AppendTimeHeader && (!r.NoZstd || codec != batch.Zstd) &&
		(!r.Values.FetchUncompressed || codec == batch.None)
}

// takeBatch appends a stored batch whole, even if it begins below the requested offset: consumers skip those records.
// It rebuilds the batch only for a consumer that cannot accept it unchanged.
func (a *assembler) takeBatch(e *redisstream.Entry) bool {
	a.txn = e.Txn
	h, _ := batch.Peek(e.Batch)
	// A compacted batch may have no record left from the requested offset on, and some clients stall on such a
	// response.
	inGaps := h.BaseOffset < a.request.Offset && int64(h.Count) <= h.LastOffset-h.BaseOffset
	if inGaps || !a.request.accepts(h.Codec) {
		return a.rebuildBatch(e)
	}
	if !a.beginBatch(len(e.Batch)) {
		return false
	}
	a.out = append(a.out, e.Batch...)
	a.lastBatch = len(e.Batch)
	a.values.storedBytes += e.Size
	a.values.plainBytes += e.Size
	return true
}

// takeMarker appends a marker's control batch.
func (a *assembler) takeMarker(e *redisstream.Entry) bool {
	if !a.beginBatch(batch.MarkerSize) {
		return false
	}
	epoch, _ := epochOf(a.epochs, e.LastOffset)
	a.out = batch.AppendMarker(a.out, e.Control, e.LastOffset, int64(e.ID.Ms), epoch)
	return true
}

// beginBatch ends the batch being rebuilt, and reports whether another batch of the given size fits.
func (a *assembler) beginBatch(bytes int) bool {
	a.flush()
	size := a.size()
	if size == 0 && a.atLeastOne {
		return true
	}
	return size+bytes <= a.limit
}

func (a *assembler) rebuildBatch(e *redisstream.Entry) bool {
	before := a.size()
	all, err := e.EachRecord(a.request.Offset, func(rec *record.Record) bool {
		return a.takePlain(rec, int64(e.ID.Ms))
	})
	if err != nil {
		a.fail(e, err)
	}
	if all {
		a.values.storedBytes += e.Size
		a.values.plainBytes += max(a.size()-before, 1)
	}
	return all
}
