package topicrestore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/record/rebatch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// readBytes is how much of a log is copied at a time.
	readBytes = 256 << 10
	// roomWait is how long the storage worker gets to free Redis's memory of other topics' records.
	roomWait = 30 * time.Second
)

// logCopy copies one partition from the backup's Redis to the cluster's.
type logCopy struct {
	*Restore
	from, to *partition.Manager
	log      sourceLog
	ref      partition.Ref // in the cluster

	end     int64        // of the cluster's log, once all appends are done
	pending []chan error // the results of those appends
}

func (c *logCopy) run(ctx context.Context) error {
	if err := c.createLog(ctx); err != nil {
		return err
	}
	c.end = c.log.base.End
	if c.end == c.log.end {
		return nil
	}
	if err := c.endTransactions(ctx); err != nil {
		return err
	}

	for next := c.end; next < c.log.end; {
		batches, after, err := c.read(ctx, next)
		if err != nil {
			return fmt.Errorf("read offset %d in the backup: %w", next, err)
		}
		if err := c.awaitRoom(ctx); err != nil {
			return err
		}
		if err := cmp.Or(c.appendAll(batches), c.awaitAppends(ctx)); err != nil {
			return err
		}
		next = after
	}

	c.skipTo(c.log.end)
	return c.awaitAppends(ctx)
}

// createLog makes a log that has the table's records.
func (c *logCopy) createLog(ctx context.Context) error {
	keys := c.Target.keys(c.ref)
	status, err := c.Target.Messages.ReadStatus(ctx, keys)
	if err != nil {
		return err
	}

	// The storage worker may not have removed the log of a deleted topic yet. A topic's log follows its creation, so a
	// log that has no topic afterwards is such a leftover.
	if status.TopicID != "" && status.TopicID < c.ref.TopicID() {
		if err := c.checkName(ctx); err != nil {
			return err
		}
		if err := c.Target.Messages.Delete(ctx, keys, status.TopicID); err != nil {
			return err
		}
	}

	request := c.log.base
	request.TopicID = c.ref.TopicID()
	request.Fence = 0 // The table's copy has none either.
	_, err = c.Target.Messages.Restore(ctx, keys, request)
	return err
}

// endTransactions writes the markers that the backup's log lacks. Committed records can follow an open transaction.
func (c *logCopy) endTransactions(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	if _, err := c.from.Lead(ctx, c.log.ref); err != nil {
		return err
	}
	producers, err := c.from.Producers(ctx, c.log.ref)
	if err != nil {
		return err
	}

	for _, p := range producers {
		if p.TxnStartOffset < 0 {
			continue
		}
		serial := c.from.OpenTransaction(c.log.ref, p.ID, p.Epoch)
		marker := partition.Marker{
			ProducerID: p.ID, ProducerEpoch: p.Epoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0),
			Commit: c.source.commits(p.ID, serial),
		}

		result := c.expect()
		c.from.WriteMarker(c.log.ref, marker, partition.AppendOptions{}, func(err error) { result(partition.Appended{}, err) })
	}
	return c.awaitAppends(ctx)
}

// read returns committed records from an offset on, and the offset to go on from.
func (c *logCopy) read(ctx context.Context, offset int64) (batches []byte, next int64, _ error) {
	request := partition.ReadRequest{
		Offset: offset, MaxBytes: readBytes, AtLeastOne: true, Committed: true, Values: valuesOf(&c.source.topic.Config),
	}
	read, err := c.from.ReadPinned(ctx, c.log.ref, request)
	if err != nil {
		return nil, 0, err
	}
	defer read.Batches.Release()

	var aborts []rebatch.Abort
	for _, a := range read.Aborted {
		aborts = append(aborts, rebatch.Abort{ProducerID: a.ProducerID, First: a.First})
	}
	batches, next, err = rebatch.Committed(read.Batches.AppendTo(nil), aborts, offset)
	if err == nil {
		batches, _, err = rebatch.Align(batches, offset, false, batch.OpenForeign)
	}

	next = max(next, read.Next)
	if err == nil && next <= offset {
		err = fmt.Errorf("the log ends at %d, and is stable up to %d", read.LogEnd, read.LastStable)
	}
	return batches, next, err
}

// awaitRoom keeps the restore from taking the memory that the cluster's producers need. None of the restored records
// can leave Redis before the topic exists.
func (c *logCopy) awaitRoom(ctx context.Context) error {
	redis := c.Target.Messages
	shard := redis.ShardOf(c.Target.keys(c.ref).Stream)
	for deadline := time.Now().Add(roomWait); ; {
		used, limit, _ := redis.MemoryOf(ctx, shard) // A Redis that hides its memory refuses the append when it is full.
		switch {
		case !(pressure.Usage{Used: used, Limit: limit}).Throttled():
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("redis has no room for the topic, with %d of %d bytes used: free or raise its memory", used, limit)
		case !wait.Sleep(ctx, poll):
			return ctx.Err()
		}
	}
}

func (c *logCopy) appendAll(batches []byte) error {
	// The original has accepted these batches, perhaps under higher limits than the cluster's.
	limits := batch.Limits{MaxRecords: math.MaxInt32, MaxDecompressed: math.MaxInt32}
	for len(batches) > 0 {
		h, _ := batch.Peek(batches)
		b, err := batch.ParseCopied(batches[:h.Size], limits)
		if err != nil {
			return fmt.Errorf("read offset %d in the backup: %w", h.BaseOffset, err)
		}

		// In a topic that is not compacted, only a marker tells the storage worker that a gap is no loss.
		if !c.topic.Config.Compact {
			c.skipTo(h.BaseOffset)
		}

		options := c.options()
		options.At = &partition.Position{LogEnd: c.end, Base: h.BaseOffset}
		c.to.Append(c.ref, b, options, c.expect())
		c.end = h.LastOffset + 1
		batches = batches[h.Size:]
	}
	return nil
}

// skipTo moves the log's end over offsets that have no record.
func (c *logCopy) skipTo(offset int64) {
	if c.end < offset {
		c.to.Skip(c.ref, c.end, offset, c.options(), c.expect())
		c.end = offset
	}
}

func (c *logCopy) options() partition.AppendOptions {
	config := &c.topic.Config
	// The batches of a shared topic go to Redis, because L0 objects are collected unless a topic refers to them.
	options := partition.AppendOptions{Values: valuesOf(config), Layout: min(config.Layout, record.BatchLayout)}
	if config.Segmented {
		options.Segment = partition.SegmentPolicy{Bytes: config.SegmentBytes, Ms: config.SegmentMs}
	}
	return options
}

func valuesOf(c *topicconfig.Effective) partition.Values {
	codec, _ := compress.Parse(c.StorageCompression) // The schema has validated it.
	return partition.Values{Codec: codec, Dictionary: c.StorageDictionary}
}

// expect returns the callback of an append, for which awaitAppends will wait.
func (c *logCopy) expect() func(partition.Appended, error) {
	result := make(chan error, 1)
	c.pending = append(c.pending, result)
	return func(_ partition.Appended, err error) { result <- err }
}

// awaitAppends returns the first failure, which causes any others.
func (c *logCopy) awaitAppends(ctx context.Context) error {
	for _, result := range c.pending {
		select {
		case err := <-result:
			if err != nil {
				return fmt.Errorf("append: %w", err)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	c.pending = nil
	return nil
}
