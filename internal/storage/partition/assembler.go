package partition

import (
	"sync"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// maxBatchBytes bounds a rebuilt batch: clients read a batch whole.
const maxBatchBytes = 1 << 20

// assembler rebuilds record batches from entries. A batch ends where the leader epoch, the kind of timestamp or the
// transaction changes.
type assembler struct {
	builder batch.Builder
	epochs  []redisstream.Epoch
	out     []byte
	start   int // of what this read appended
	limit   int
	codec   batch.Codec
	level   int
	whole   bool // the first record comes even if it exceeds the limit
	open    bool // the builder has records
	stamped bool // the topic stamps the append time
	header  bool // every record gets its append time as a header
	headed  record.Record
	headers []byte // of headed
	opt     batch.BuildOptions
	txn     record.Txn // of the entry being taken
	until   int64      // offset at which the epoch of opt ends
	values  decoder
	refs    resolver

	request   ReadRequest
	lastBatch int // size of the latest batch that was copied whole
}

func (a *assembler) begin(epochs []redisstream.Epoch, req ReadRequest, dst []byte, maxValue int) {
	a.epochs, a.out, a.start, a.limit, a.whole = epochs, dst, len(dst), req.MaxBytes, req.AtLeastOne
	a.codec, a.level = req.Codec, req.Level
	if req.NoZstd && a.codec == batch.Zstd {
		a.codec = batch.None
	}
	a.open, a.until, a.stamped, a.header = false, 0, req.LogAppendTime, req.AppendTimeHeader
	a.request, a.lastBatch, a.txn = req, 0, record.Txn{}
	a.values.begin(req.Values, maxValue)
}

func (a *assembler) take(e *redisstream.Entry) bool {
	if e.Kind == redisstream.ControlEntry {
		return a.takeMarker(e)
	}
	if a.txn = e.Txn; e.Kind != redisstream.RecordEntry {
		return a.takeBatch(e)
	}
	a.due(e.Record.Offset, e.AppendTime)
	if !a.values.decode(e) {
		return false
	}
	rec := a.withTime(&e.Record, int64(e.ID.Ms))
	return a.put(rec, e.Size+len(rec.Headers)-len(e.Record.Headers), e.AppendTime)
}

// takeRemote takes a record of the remote tier.
func (a *assembler) takeRemote(rec *record.Record, appendMs int64) bool {
	return a.takePlain(rec, appendMs, a.stamped && rec.Timestamp == appendMs)
}

// takePlain takes a record whose value is not compressed.
func (a *assembler) takePlain(rec *record.Record, appendMs int64, appendTime bool) bool {
	a.due(rec.Offset, appendTime)
	rec = a.withTime(rec, appendMs)
	return a.put(rec, len(rec.Key)+len(rec.Value)+len(rec.Headers)+recordOverhead, appendTime)
}

// withTime is the record with its append time as a header, where that is wanted.
func (a *assembler) withTime(rec *record.Record, ms int64) *record.Record {
	if !a.header {
		return rec
	}
	a.headed = *rec
	a.headers = record.WithAppendTime(a.headers[:0], rec.Headers, ms)
	a.headed.Headers = a.headers
	return &a.headed
}

// recordOverhead is about what a record takes in a batch beside its key, value and headers.
const recordOverhead = 12

// due ends the batch where the record at an offset cannot be in it.
func (a *assembler) due(offset int64, appendTime bool) {
	if a.open && (appendTime != a.opt.LogAppendTime || offset >= a.until || a.txn != a.opt.Txn) {
		a.flush()
	}
}

// put adds a record of about so many bytes, unless that is more than was asked for.
func (a *assembler) put(rec *record.Record, bytes int, appendTime bool) bool {
	size := a.size()
	if size > 0 && !a.open {
		size += batch.HeaderSize
	}
	if size > 0 && size+bytes > a.limit || size == 0 && !a.whole && batch.HeaderSize+bytes > a.limit {
		return false
	}
	if a.open && a.builder.Put(rec) {
		return true
	}
	a.flush()
	a.opt = batch.BuildOptions{Codec: a.codec, Level: a.level, LogAppendTime: appendTime, MaxBytes: maxBatchBytes, Txn: a.txn}
	a.opt.LeaderEpoch, a.until = epochOf(a.epochs, rec.Offset)
	a.builder.Reset(a.out, a.opt)
	a.open = true
	return a.builder.Put(rec)
}

func (a *assembler) room() int {
	left := max(0, a.limit-a.size())
	if left < a.lastBatch { // the next batch would probably be read only to be refused
		return -1
	}
	return a.values.stored(left)
}

// size is what this read has so far.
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

// finish returns the buffer given to begin with the batches appended, and lets go of it.
func (a *assembler) finish() []byte {
	a.flush()
	out := a.out
	a.out, a.epochs, a.headed = nil, nil, record.Record{}
	a.values.end()
	return out
}

// assemblers are reused: their builders and the closures over them are all that a read needs.
var assemblers = sync.Pool{New: func() any { return new(assembler) }}
