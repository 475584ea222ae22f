package api

import (
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// takeDue reports whether p is due to be read, and clears the flag.
func (f *fetch) takeDue(p *fetchPartition) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	due := p.due
	p.due = false
	return due
}

// readDue reads the partitions that are due, within the limits of the request. Reads that wait for storage overlap, but
// their results are added in order.
func (f *fetch) readDue() {
	f.passBegan = time.Now()
	for i := range f.partitions {
		p := &f.partitions[i]
		if !f.takeDue(p) {
			continue
		}
		if p.cancel != nil {
			p.cancel()
			p.cancel = nil
		}
		last := i+1 == len(f.partitions)
		switch err := f.locate(p); {
		case err != nil:
			f.conclude(p, err)
		case len(f.reading) > 0, !last && !f.handler.logs.InMemory(p.view.ref(p.partition), p.next):
			f.readInBackground(p)
		default:
			limit, atLeastOne := f.reserve(p)
			f.read(p, f.request(p, limit, atLeastOne))
		}
	}
	for len(f.reading) > 0 {
		f.collect()
	}
	f.settle()
}

// conclude records the outcome of a partition's read.
func (f *fetch) conclude(p *fetchPartition, err error) {
	p.err = err
	// A read that returned aborted transactions must be the last. Their markers might have left Redis before a second
	// read, and the client would then drop committed records.
	f.limited = f.limited || p.next < p.bounds.End(f.committed) || len(p.aborted) > 0
	if p.err != nil || p.diverged != nil {
		f.discard(p)
		f.fail(p.err)
	}
}

// discard removes a partition's records from the response.
func (f *fetch) discard(p *fetchPartition) {
	f.bytes -= p.records.Len()
	f.pinned -= p.records.Pinned()
	p.records.Release()
}

// fail makes the fetch respond immediately, unless the partition was already unknown or denied in the first pass. As in
// Kafka, that error waits for the other partitions, because the consumer would otherwise retry in a tight loop.
func (f *fetch) fail(err error) {
	if begun := f.timer != nil; !begun && (isUnknown(err) || isDenied(err)) {
		f.unknown++
		return
	}
	f.failed = true
}

func isUnknown(err error) bool {
	return errors.Is(err, metadata.ErrUnknownTopic) || errors.Is(err, metadata.ErrUnknownTopicID) ||
		errors.Is(err, partition.ErrUnknownPartition)
}

// request builds the read request for a partition's records from p.next on.
func (f *fetch) request(p *fetchPartition, limit int, atLeastOne bool) partition.ReadRequest {
	return partition.ReadRequest{
		Offset:     p.next,
		MaxBytes:   limit,
		AtLeastOne: atLeastOne,
		Committed:  f.committed,
		Codec:      p.view.codec,
		Level:      p.view.level,
		NoZstd:     f.call.version() < zstdFetch,
		Values:     p.view.values,

		LogAppendTime:    p.view.LogAppendTime,
		AppendTimeHeader: p.view.AppendTimestampHeader,
		Began:            f.passBegan,
	}
}

// read reads a partition into the response.
func (f *fetch) read(p *fetchPartition, req partition.ReadRequest) {
	res, err := f.handler.logs.ReadPinned(f.call.ctx, p.view.ref(p.partition), req)
	f.conclude(p, f.add(p, &res, err))
}

// add moves the batches of a read into the response, or releases them.
func (f *fetch) add(p *fetchPartition, res *partition.PinnedResult, err error) error {
	defer res.Batches.Release()
	if err != nil {
		return f.readError(p, err)
	}
	p.bounds = res.Bounds
	if err := f.checkEpochOfRead(p, res.LeaderEpoch); err != nil {
		return err
	}
	if p.records.Len() == 0 {
		p.diverged, err = f.divergence(p)
		if err != nil || p.diverged != nil {
			return err
		}
	}
	if size := res.Batches.Len(); size > max(f.partitionLimit(p), f.handler.limits.Base.MaxDecompressed) {
		p.view.largeBatch.note(size, f.handler.now()) // Only a single batch can exceed the partition's limit.
	}
	if res.Batches.Len() > 0 {
		f.bytes += res.Batches.Len()
		f.pinned += res.Batches.Pinned()
		p.next, p.aborted = res.Next, res.Aborted
		p.records.Take(&res.Batches)
	}
	return nil
}

// checkEpochOfRead is checkLeaderEpoch for a read, which may be served from memory. If the client knows a later epoch,
// Bounds makes the partition look for it in Redis, so that the retry succeeds.
func (f *fetch) checkEpochOfRead(p *fetchPartition, epoch int32) error {
	if p.params.leaderEpoch > epoch {
		_, err := f.handler.logs.Bounds(f.call.ctx, p.view.ref(p.partition))
		if err != nil {
			return err
		}
	}
	return checkLeaderEpoch(p.params.leaderEpoch, epoch)
}

// readError replaces an out-of-range error with a leader epoch error if the client's epoch does not match.
func (f *fetch) readError(p *fetchPartition, err error) error {
	if p.params.leaderEpoch < 0 || !errors.Is(err, partition.ErrOffsetOutOfRange) {
		return err
	}
	bounds, berr := f.handler.logs.Bounds(f.call.ctx, p.view.ref(p.partition))
	if berr != nil {
		return berr
	}
	if eerr := checkLeaderEpoch(p.params.leaderEpoch, bounds.LeaderEpoch); eerr != nil {
		return eerr
	}
	return err
}

// partitionLimit returns the maximum number of bytes to return for a partition.
func (f *fetch) partitionLimit(p *fetchPartition) int {
	limit := int(p.params.maxBytes)
	if ours := f.handler.fetchPartitionMaxBytes; ours > 0 {
		limit = min(limit, ours)
	}
	return limit
}

// locate looks up and authorizes the partition's topic, and sets p.view.
func (f *fetch) locate(p *fetchPartition) (err error) {
	if f.replica >= 0 {
		return f.replicaError()
	}
	if f.call.version() >= 13 {
		p.view, err = f.handler.lookup.viewByID(f.call, p.id)
	} else {
		p.view, err = f.handler.lookup.viewByName(f.call, p.topic)
	}
	if err != nil {
		return err
	}
	if !p.view.has(p.partition) {
		return fmt.Errorf("partition %d of %d: %w", p.partition, p.view.Partitions, partition.ErrUnknownPartition)
	}
	return nil
}

// checkLeaderEpoch compares the leader epoch that the client knows, -1 for none, with the partition's (KIP-320).
func checkLeaderEpoch(client, ours int32) error {
	switch {
	case client < 0 || client == ours:
		return nil
	case client < ours:
		return fmt.Errorf("leader epoch %d, ours is %d: %w", client, ours, partition.ErrFencedLeaderEpoch)
	}
	return fmt.Errorf("leader epoch %d, ours is %d: %w", client, ours, partition.ErrUnknownLeaderEpoch)
}

// divergence uses the client's last fetched epoch to find where its log diverges. It returns nil if it does not.
func (f *fetch) divergence(p *fetchPartition) (*divergence, error) {
	last := p.params.lastFetchedEpoch
	if last < 0 || last == p.bounds.LeaderEpoch {
		return nil, nil
	}
	epoch, end, err := f.handler.logs.EndOfEpoch(f.call.ctx, p.view.ref(p.partition), last)
	switch {
	case err != nil:
		return nil, fmt.Errorf("find end of epoch %d: %w", last, err)
	case epoch < 0 || last > p.bounds.LeaderEpoch:
		return nil, fmt.Errorf("last fetched epoch %d is unknown: %w", last, partition.ErrOffsetOutOfRange)
	case epoch < last || end < p.params.offset:
		return &divergence{epoch: epoch, endOffset: end}, nil
	}
	return nil, nil
}
