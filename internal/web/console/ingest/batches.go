package ingest

import (
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/util/buffer"
)

const (
	// maxBatchBytes is the size at which a batch is closed on a topic that allows larger ones.
	maxBatchBytes = 1 << 20
	// These are the sizes of a pending and of a piece, rounded up.
	pendingBytes = 256
	pieceBytes   = 32
)

// outcome is what is known about a batch.
type outcome int

const (
	notStored outcome = iota // it was not sent, or each attempt was refused
	inDoubt
	stored
)

// pending is one batch on its way to a partition.
type pending struct {
	partition int32
	builder   batch.Builder
	raw       []byte   // nil until the batch is closed
	count     int      // of its records
	next      *pending // of the same partition

	outcome outcome
	offset  int64 // of the first record, once it is stored
	err     error // of the last attempt
}

// piece is a sequence of records that are adjacent both in the body and in a batch.
type piece struct {
	batch        *pending
	index, count int // index is that of the first record in the batch
}

// batches holds the records of one request.
type batches struct {
	timestamp   int64
	recordLimit int // for a batch of one record, in bytes
	batchLimit  int
	firstBytes  int            // the capacity to give the first batch
	first       *buffer.Buffer // its memory, if firstBytes is set

	heads   []*pending // each partition's first batch
	open    []*pending // by partition
	pieces  []piece    // in the order of the body
	records int
	bytes   int
	count   int // of batches
}

func newBatches(r Request, now time.Time) *batches {
	limit := int(r.Topic.Config.MaxMessageBytes)
	if decompressed := int(r.Topic.Config.MaxDecompressedMessageBytes); decompressed > 0 {
		limit = min(limit, decompressed)
	}

	b := &batches{timestamp: now.UnixMilli(), recordLimit: limit, open: make([]*pending, r.Topic.Partitions)}
	// The margin is for a topic whose codec makes a batch a little larger.
	b.batchLimit = max(1, min(limit-limit/16, maxBatchBytes))
	if len(r.KeyFields) == 0 || r.Topic.Partitions == 1 {
		b.firstBytes = int(min(max(r.BodyBytes+r.BodyBytes/8, 0), int64(b.batchLimit)))
	}
	return b
}

// footprint returns the bytes of the batches and their bookkeeping.
func (b *batches) footprint() int {
	return max(b.bytes, b.firstBytes) + b.count*pendingBytes + len(b.pieces)*pieceBytes
}

// add copies a record. It fails only if that is too large for the topic.
func (b *batches) add(partition int, key, value []byte) error {
	r := record.Record{Timestamp: b.timestamp, Key: key, Value: value}
	p := b.open[partition]
	if p == nil || !b.put(p, &r) {
		p = b.begin(partition)
		b.put(p, &r) // The first record always fits.
	}
	if size := p.builder.Len(); size > b.recordLimit {
		return fmt.Errorf("it takes %d bytes in a batch, and the topic's max.message.bytes is %d", size, b.recordLimit)
	}

	if last := len(b.pieces) - 1; last >= 0 && b.pieces[last].batch == p {
		b.pieces[last].count++
	} else {
		b.pieces = append(b.pieces, piece{batch: p, index: p.count - 1, count: 1})
	}
	b.records++
	return nil
}

func (b *batches) put(p *pending, r *record.Record) bool {
	before := p.builder.Len()
	r.Offset = int64(p.count)
	if !p.builder.Put(r) {
		return false
	}

	p.count++
	b.bytes += p.builder.Len() - before
	return true
}

func (b *batches) begin(partition int) *pending {
	var memory []byte
	if b.count == 0 && b.firstBytes > 0 {
		b.first = buffer.New(b.firstBytes)
		memory = b.first.Bytes()[:0]
	}
	p := &pending{partition: int32(partition)}
	p.builder.Reset(memory, batch.BuildOptions{LeaderEpoch: -1, MaxBytes: b.batchLimit})

	if previous := b.open[partition]; previous != nil {
		previous.next = p
	} else {
		b.heads = append(b.heads, p)
	}
	b.open[partition] = p
	b.count++
	return p
}

// release must follow the last use of the batches' bytes.
func (b *batches) release() { b.first.Release() }

// close returns the batch's bytes. It takes no more records afterwards.
func (p *pending) close() []byte {
	if p.raw == nil {
		p.raw = p.builder.Finish()
	}
	return p.raw
}

func (b *batches) progress() Progress {
	progress := Progress{Written: make([]Run, 0, len(b.pieces)), InDoubt: []Span{}}
	number := 1
	for _, piece := range b.pieces {
		switch p := piece.batch; p.outcome {
		case stored:
			run := Run{Record: number, Count: piece.count, Partition: p.partition, Offset: p.offset + int64(piece.index)}
			progress.Written = append(progress.Written, run)
		case inDoubt:
			progress.InDoubt = appendSpan(progress.InDoubt, Span{Record: number, Count: piece.count})
		case notStored:
		}
		number += piece.count
	}
	return progress
}

// appendSpan joins a span to the last one if they are adjacent.
func appendSpan(spans []Span, s Span) []Span {
	last := len(spans) - 1
	if last < 0 || spans[last].Record+spans[last].Count != s.Record {
		return append(spans, s)
	}
	spans[last].Count += s.Count
	return spans
}

func (b *batches) incomplete(cause error) *Incomplete {
	e := &Incomplete{Cause: cause, Progress: b.progress(), records: b.records}
	for _, run := range e.Written {
		e.written += run.Count
	}
	for _, span := range e.InDoubt {
		e.inDoubt += span.Count
	}
	return e
}
