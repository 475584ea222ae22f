package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// logReader reads a partition's records from Redis in offset order, and compares them with rows.
type logReader struct {
	localStore *redisstream.Store
	objects    *l0.Objects
	keys       redisstream.Keys
	from, end  int64 // the range to read; begin narrows it to what Redis serves

	records   *stored.Reader  // nil before the first read
	ended     bool            // page is the last one
	overtaken bool            // some of the range has left Redis
	page      []stored.Record // the unread part of buffer
	buffer    []stored.Record
	arena     stored.Arena // holds the page's bytes

	values       stored.ValueDecoder
	dictionaries map[uint32]*compress.Dictionary
}

// toStableEnd is the end of a logReader that reads what a read_committed consumer would.
const toStableEnd = -1

// maxDictionaries bounds the cached dictionaries. A partition seldom has more than two.
const maxDictionaries = 16

// openLog returns a reader of the offsets that are in both Redis and the table, or nil if there are none.
func (s *Source) openLog(t *Table, p *Part) *logReader {
	l := p.Log
	if s.Messages == nil || l == nil || t.topic == nil || l.LocalStart >= p.End {
		return nil
	}
	return s.newLogReader(t, p, l.LocalStart, p.End)
}

func (s *Source) newLogReader(t *Table, p *Part, from, end int64) *logReader {
	codec, err := compress.Parse(t.topic.Configs[codecSetting])
	if err != nil { // the topic uses the server's default, which may be unknown here
		codec = compress.None
	}
	return &logReader{
		localStore:   s.Messages,
		objects:      l0.NewObjects(s.Store, s.NamespaceFolder()),
		keys:         redisstream.NewKeys(s.Namespace, t.Topic, p.Partition),
		from:         from,
		end:          end,
		values:       stored.ValueDecoder{Codec: codec, Limit: s.MaxValueBytes},
		dictionaries: map[uint32]*compress.Dictionary{},
	}
}

// codecSetting is stored with each topic at its creation.
const codecSetting = "storage.compression.type"

// skip discards the records below an offset, and reports whether any of them was not aborted.
func (l *logReader) skip(ctx context.Context, to int64) (skipped bool, err error) {
	for {
		head, err := l.head(ctx)
		if err != nil || head == nil || head.Offset >= to {
			return skipped, err
		}
		skipped = skipped || !head.Aborted
		l.page = l.page[1:]
	}
}

// each calls do for the remaining records that were not aborted. A record is valid until do returns.
func (l *logReader) each(ctx context.Context, do func(*record.Record) error) error {
	var r record.Record
	for {
		head, err := l.head(ctx)
		if err != nil || head == nil {
			return err
		}
		l.page = l.page[1:]
		if head.Aborted {
			continue
		}

		r = head.Record
		r.Value, err = l.value(ctx, head)
		if err != nil {
			return err
		}
		if err := do(&r); err != nil {
			return err
		}
	}
}

// compare describes how a row differs from its record in Redis. compared is false if Redis lacks the record.
func (l *logReader) compare(
	ctx context.Context, row *datafile.Row, ignoreValue bool,
) (difference string, compared bool, err error) {
	head, err := l.head(ctx)
	if err != nil || head == nil || head.Offset != row.Offset {
		return "", false, err
	}
	l.page = l.page[1:]
	if head.Aborted {
		return "belongs to an aborted transaction", true, nil
	}
	value, err := l.value(ctx, head)
	if err != nil {
		return "", false, err
	}
	switch {
	case datafile.Millis(datafile.Micros(head.Timestamp)) != row.Timestamp:
		difference = "timestamp"
	case datafile.Millis(datafile.Micros(head.AppendMs)) != row.AppendMs:
		difference = "append time"
	case !equalNullable(head.Key, row.Key):
		difference = "key"
	case !ignoreValue && !equalNullable(value, row.Value):
		difference = "value"
	case !datafile.SameHeaders(head.Headers, row.Headers):
		difference = "headers"
	default:
		return "", true, nil
	}
	return "does not match Redis: its " + difference + " differs", true, nil
}

// equalNullable compares two values, and distinguishes null from empty.
func equalNullable(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// value returns a record's value as it was produced, or nil if it cannot be decompressed.
func (l *logReader) value(ctx context.Context, r *stored.Record) ([]byte, error) {
	if !r.Encoded {
		return r.Value, nil
	}
	value, missing, _ := l.values.DecodeCached(r.Value)
	if missing == 0 {
		return value, nil
	}
	d, err := l.dictionary(ctx, missing)
	if err != nil {
		return nil, err
	}
	l.values.Use(d)
	value, _, _ = l.values.DecodeCached(r.Value)
	return value, nil
}

// dictionary reads a dictionary from the partition's own copy. It returns nil if that lacks it.
func (l *logReader) dictionary(ctx context.Context, id uint32) (*compress.Dictionary, error) {
	if d := l.dictionaries[id]; d != nil {
		return d, nil
	}
	blob, err := l.localStore.PartitionDictionary(ctx, l.keys, id)
	if err != nil || blob == nil {
		return nil, err
	}
	d, err := compress.NewDictionary(blob)
	if err != nil {
		return nil, fmt.Errorf("read zstd dictionary %d: %w", id, err)
	}
	if len(l.dictionaries) == maxDictionaries {
		clear(l.dictionaries)
	}
	l.dictionaries[id] = d
	return d, nil
}

// head returns the next record without consuming it, or nil at the end. It is valid until the next call.
func (l *logReader) head(ctx context.Context) (*stored.Record, error) {
	if l.records == nil {
		if err := l.begin(ctx); err != nil {
			return nil, err
		}
	}
	for len(l.page) == 0 {
		if l.ended {
			return nil, nil
		}
		l.arena.Reset()
		l.buffer = l.buffer[:0]
		more, err := l.records.Read(ctx, l.add)
		l.page = l.buffer
		// The table has these offsets, so their segment may have been dropped, and their L0 object collected.
		gone := errors.Is(err, stored.ErrSegmentMissing) || errors.Is(err, l0.ErrMissing)
		if err != nil && !gone {
			return nil, err
		}
		l.overtaken = l.overtaken || gone
		l.ended = !more
	}
	return &l.page[0], nil
}

// begin starts reading at the partition's current local start.
func (l *logReader) begin(ctx context.Context) error {
	status, err := l.localStore.ReadStatus(ctx, l.keys)
	if err != nil {
		return err
	}

	l.overtaken = status.LocalStart > max(l.from, status.LogStart)
	l.from = max(l.from, status.LocalStart)
	if l.end == toStableEnd {
		l.end, _ = status.LastStable()
	}

	span := stored.Range{Keys: l.keys, Status: &status, From: l.from, End: l.end}
	l.records = stored.NewReader(l.localStore, stored.Resolver{Source: l.objects}, span)
	l.records.KeepAborted = true
	return nil
}

// add copies a record into the buffer.
func (l *logReader) add(r *stored.Record) {
	l.buffer = append(l.buffer, *r)
	l.arena.Keep(&l.buffer[len(l.buffer)-1].Record)
}
