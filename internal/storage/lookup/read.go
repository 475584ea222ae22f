package lookup

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// resolveBytes bounds the batches of a shared topic that are downloaded together, unless the first is larger.
const resolveBytes = 2 << 20

// partitionLog is a partition as a refresh found it. It is safe for concurrent use.
type partitionLog struct {
	finder   *Finder
	topic    *metadata.Topic
	number   int32
	keys     redisstream.Keys
	sizes    *redisstream.SizeCache
	identity redisio.Identity // of its Redis, before the status was read
	status   *redisstream.PartitionStatus

	// The table's rows count from start on, and the records in Redis in [from, end). Those from stable on may belong to
	// open transactions.
	start, from, stable, end int64
}

// wrap returns nil for nil.
func (log *partitionLog) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("partition %d: %w", log.number, err)
}

// continues reports whether the log still has the records that it had before, apart from those that have left its start.
func (log *partitionLog) continues(before *partitionLog) bool {
	common := epoch.Fork(before.status.Epochs, before.end, log.status.Epochs, log.end)
	return log.identity == before.identity && log.from >= before.from && common >= before.end
}

// checkServer fails unless a status was read from the Redis that the refresh began with.
func (log *partitionLog) checkServer(status *redisstream.PartitionStatus) error {
	if status.Err != nil {
		return status.Err
	}
	if log.finder.Redis.IdentityOf(log.keys.Stream) != log.identity {
		return fmt.Errorf("%w: Redis restarted or failed over", errUnsettled)
	}
	return nil
}

// span selects the offsets [from, to) of a log for a read.
type span struct {
	from, to   int64
	afterMs    int64 // if known, the append time of an earlier record, after which there is no other below from
	maxRecords int   // if positive, the read ends with the page that reaches this number
	findAborts bool  // the span must then end at or below the last stable offset
}

// reading is the outcome of a read.
type reading struct {
	to      int64 // where it ended
	seen    int64 // records and markers; fewer than the offsets if there are gaps
	markers []marker
}

type marker struct {
	offset int64
	record.Control
}

// read passes the records of a span to visit, which must not block. Any gaps among them are real: it fails if records
// may only have moved to another segment or to the table.
func (log *partitionLog) read(ctx context.Context, s span, visit func(*stored.Record)) (reading, error) {
	r := reading{to: s.to}
	reader := log.newReader(s)
	reader.Marker = func(offset int64, control record.Control) { r.markers = append(r.markers, marker{offset, control}) }

	var last int64
	for more := true; more; {
		var err error
		more, err = reader.Read(ctx, func(in *stored.Record) {
			r.seen++
			last = in.Offset
			visit(in)
		})
		if err != nil {
			return r, err
		}
		if more && s.maxRecords > 0 && r.seen >= int64(s.maxRecords) {
			r.to = last + 1
			break
		}
	}

	r.markers = slices.DeleteFunc(r.markers, func(m marker) bool { return m.offset >= r.to })
	r.seen += int64(len(r.markers))
	if r.seen == r.to-s.from {
		return r, log.checkServer(log.status)
	}
	return r, log.checkUnmoved(ctx, s.from, r.to)
}

func (log *partitionLog) newReader(s span) *stored.Reader {
	status := *log.status
	if !s.findAborts {
		status.OldestAbort = 0
	}

	source := &knownLog{Log: log.finder.Redis, log: log, span: s}
	resolver := stored.Resolver{Source: log.finder.Batches, MaxBytes: resolveBytes}
	reader := stored.NewReader(source, resolver, stored.Range{Keys: log.keys, Status: &status, From: s.from, End: s.to})
	reader.KeepAborted = true
	return reader
}

// checkUnmoved fails unless the offsets [from, to) are still in the streams that the refresh found them in.
func (log *partitionLog) checkUnmoved(ctx context.Context, from, to int64) error {
	statuses, err := log.finder.Redis.ReadStatuses(ctx, []redisstream.Keys{log.keys})
	if err != nil {
		return err
	}
	now := &statuses[0]
	if err := log.checkServer(now); err != nil {
		return err
	}

	replaced := now.TopicID != log.status.TopicID
	if replaced || now.LocalStart > from || !slices.Equal(streamsOf(log.status, from, to), streamsOf(now, from, to)) {
		return fmt.Errorf("%w: offset %d has moved", errUnsettled, from)
	}
	return nil
}

// stream identifies a segment. Its number is never used for other records.
type stream struct{ number, last int64 }

func streamsOf(status *redisstream.PartitionStatus, from, to int64) (streams []stream) {
	for _, segment := range status.SegmentsFrom(from) {
		streams = append(streams, stream{segment.Number, segment.Last})
		if segment.Last >= to-1 {
			return streams
		}
	}
	return append(streams, stream{status.Open, -1})
}

// knownLog answers a stored.Reader from what the refresh knows, which saves most round trips of a short read. The reader
// then takes a sealed segment for a gap, which partitionLog.read detects.
type knownLog struct {
	stored.Log
	log  *partitionLog
	span span
}

// ReadStatuses returns the status that the refresh has read.
func (k *knownLog) ReadStatuses(context.Context, []redisstream.Keys) ([]redisstream.PartitionStatus, error) {
	return []redisstream.PartitionStatus{*k.log.status}, nil
}

// Seek needs no request to continue after a known record, because an entry's id is its append time and its last offset.
func (k *knownLog) Seek(ctx context.Context, stream string, offset int64) (redisstream.ID, bool, error) {
	if offset == k.span.from && k.span.afterMs > 0 {
		return redisstream.ID{Ms: uint64(k.span.afterMs), Seq: uint64(offset)}, true, nil
	}
	return k.Log.Seek(ctx, stream, offset)
}

// ReadPage shares the entries' sizes among the partition's reads, and asks for one entry if the span has one offset.
func (k *knownLog) ReadPage(
	ctx context.Context, keys redisstream.Keys, _ *redisstream.SizeCache, q redisstream.PageRequest,
	sink redisstream.EntrySink,
) (redisstream.Page, error) {
	if k.span.to-k.span.from == 1 {
		q.Bytes = 1
	}
	return k.Log.ReadPage(ctx, keys, k.log.sizes, q, sink)
}
