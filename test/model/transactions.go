package model

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// txnProgram writes transactions to a tiered partition, and reads them as a read_committed consumer does. Its model is
// the list of committed offsets.
type txnProgram struct {
	*world
	writers   [2]txnWriter
	committed []int64

	movesInFetches int
}

// txnWriter is a transactional producer.
type txnWriter struct {
	identity
	ended int64   // transactions so far
	open  []int64 // the offsets of the open transaction's records
}

func newTxnProgram(w *world) *txnProgram {
	p := &txnProgram{world: w}
	for i := range p.writers {
		p.writers[i].identity = identity{id: int64(100 + i), transactional: true}
	}
	return p
}

// round writes some segments, and consumes them while they leave Redis.
func (p *txnProgram) round(number uint64) error {
	p.source.Seed(p.seed, 2+number)
	bounds, err := p.broker().Bounds(p.ctx, p.ref)
	if err != nil {
		return err
	}

	for range 1 + p.rnd.IntN(2) {
		if err := p.writeSome(); err != nil {
			return err
		}
		if _, err := p.roll(); err != nil {
			return err
		}
	}
	if err := p.writeSome(); err != nil {
		return err
	}

	return p.consume(bounds.LastStable)
}

// writeSome writes a few transactions, some of which stay open, and plain batches.
func (p *txnProgram) writeSome() error {
	for range 1 + p.rnd.IntN(2) {
		if p.rnd.IntN(8) == 0 {
			offsets, err := p.write(identity{id: -1}, 0)
			if err != nil {
				return err
			}
			p.committed = append(p.committed, offsets...)
		}

		writer := &p.writers[p.rnd.IntN(4)/3]
		for range 1 + p.rnd.IntN(3) {
			offsets, err := p.write(writer.identity, writer.ended+1)
			if err != nil {
				return err
			}
			writer.open = append(writer.open, offsets...)
			writer.sequence += int32(len(offsets))
		}
	}

	for i := range p.writers {
		if len(p.writers[i].open) == 0 || p.rnd.IntN(6) == 0 {
			continue
		}
		if err := p.end(&p.writers[i], p.rnd.IntN(2) == 0); err != nil {
			return err
		}
	}
	return nil
}

// write appends one batch, and returns its offsets.
func (p *txnProgram) write(by identity, serial int64) (offsets []int64, err error) {
	records := make([]Record, 1+p.rnd.IntN(5))
	for i := range records {
		records[i] = Record{Timestamp: 1, Value: p.value(200)}
	}
	opt := p.options()
	opt.TxnSerial = serial

	got, err := p.broker().deliver(p.ref, records, by, opt)
	for i := range records {
		offsets = append(offsets, got.BaseOffset+int64(i))
	}
	p.trace("producer %d writes %v", by.id, offsets)
	return offsets, err
}

func (p *txnProgram) end(writer *txnWriter, commit bool) error {
	p.trace("producer %d ends its transaction, commit %t", writer.id, commit)
	if commit {
		p.committed = append(p.committed, writer.open...)
	}
	writer.open = nil
	writer.ended++

	done := make(chan error, 1)
	marker := partition.Marker{ProducerID: writer.id, Serial: writer.ended, Commit: commit}
	p.broker().WriteMarker(p.ref, marker, p.options(), func(err error) { done <- err })
	return <-done
}

// consume reads from an offset to the last stable one, and compares the records with the model.
func (p *txnProgram) consume(from int64) error {
	bounds, err := p.broker().Bounds(p.ctx, p.ref)
	if err != nil {
		return err
	}

	var seen []int64
	for position := from; position < bounds.LastStable; {
		if err := p.disturb(position); err != nil {
			return err
		}
		offsets, next, err := p.fetch(position, 1<<(9+p.rnd.IntN(10)))
		interrupted := p.broker().pages.disarm()
		if err != nil || interrupted != nil {
			return errors.Join(err, interrupted)
		}
		if next == position {
			return fmt.Errorf("the consumer is stuck at offset %d, below %d", position, bounds.LastStable)
		}
		seen = append(seen, offsets...)
		position = next
	}

	want := slices.Sorted(slices.Values(p.committed))
	want = slices.DeleteFunc(want, func(offset int64) bool { return offset < from || offset >= bounds.LastStable })
	if !slices.Equal(seen, want) {
		return fmt.Errorf("a read_committed consumer got the offsets\n  %v, want\n  %v", seen, want)
	}
	return nil
}

// disturb changes where the records of the next fetch come from.
func (p *txnProgram) disturb(position int64) error {
	b := p.broker()
	kept := [...]int64{0, 0, 4 << 10, 16 << 20}[p.rnd.IntN(4)]
	p.trace("evict all but %d B of the cache", kept)
	b.LendToCache(kept)
	b.LendToCache(16 << 20)

	if p.rnd.IntN(4) > 0 { // another consumer brings the first records back
		if _, _, err := p.fetch(position, 1<<p.rnd.IntN(10)); err != nil {
			return err
		}
	}

	switch p.rnd.IntN(4) {
	case 0:
		p.trace("move the sealed segments to the table")
		return p.moveSegments()
	case 1, 2:
		pages := p.rnd.IntN(3) / 2
		p.trace("move the sealed segments to the table after %d pages of the next fetch", pages)
		b.pages.arm(pages, func() error {
			p.movesInFetches++
			return p.moveSegments()
		})
	}
	return nil
}

// moveSegments has the worker copy the sealed segments, and then drop them from Redis.
func (p *txnProgram) moveSegments() error {
	return errors.Join(p.nextTick(), p.nextTick())
}

// fetch reads once, and has franz-go's consumer filter the response. It returns the offsets that the application gets,
// and the consumer's new position.
func (p *txnProgram) fetch(from int64, bytes int) (offsets []int64, next int64, err error) {
	req := p.request(from, bytes)
	req.Committed = true
	res, err := p.broker().Read(p.ctx, p.ref, req, nil)
	if err != nil {
		return nil, from, fmt.Errorf("read from offset %d: %w", from, err)
	}

	response := kmsg.FetchResponseTopicPartition{RecordBatches: res.Batches}
	for _, a := range res.Aborted {
		aborted := kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.First}
		response.AbortedTransactions = append(response.AbortedTransactions, aborted)
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: from, IsolationLevel: kgo.ReadCommitted()}
	got, next := kgo.ProcessFetchPartition(options, &response, kgo.DefaultDecompressor(), nil)

	for _, r := range got.Records {
		offsets = append(offsets, r.Offset)
	}
	p.trace("fetch %d B from offset %d: %v, next %d, aborts %v", bytes, from, offsets, next, res.Aborted)
	return offsets, next, got.Err
}

// interruptibleReads is a broker's local store. It can run a function between two pages of a read.
type interruptibleReads struct {
	*redisstream.Store

	mu        sync.Mutex
	pagesLeft int
	interrupt func() error
	err       error
}

// arm has interrupt called once, after a number of pages.
func (s *interruptibleReads) arm(pages int, interrupt func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pagesLeft = pages
	s.interrupt = interrupt
}

// disarm waits for an interruption that has begun, and returns its error.
func (s *interruptibleReads) disarm() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = nil
	return s.err
}

func (s *interruptibleReads) ReadPage(
	ctx context.Context, keys redisstream.Keys, sizes *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	s.mu.Lock()
	if s.interrupt != nil && s.pagesLeft == 0 {
		s.err = s.interrupt()
	}
	s.pagesLeft--
	s.mu.Unlock()

	return s.Store.ReadPage(ctx, keys, sizes, q, sink)
}
