package live

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/storage/stored"
)

// resolveBytes bounds the batches of a shared topic that are downloaded together, unless the first is larger.
const resolveBytes = 2 << 20

const (
	// readers is how many partitions of a chunk are read at a time.
	readers = 4
	// rowBytes is what a record counts for besides its key, value and headers: about its memory in a chunk.
	rowBytes = 128
)

// chunk is the next records of some partitions, in memory.
type chunk struct {
	runs  []run // in order of partition
	limit int64
	bytes atomic.Int64
}

// run is a partition's records with offsets in [from, to).
type run struct {
	partition  int32
	from, to   int64
	rows       []datafile.Row
	tombstones []datafile.Row // of a compacted topic: the newest records that delete their keys
}

func (c *chunk) full() bool { return c.bytes.Load() >= c.limit }

func (c *chunk) count(r *record.Record) {
	c.bytes.Add(int64(len(r.Key) + len(r.Value) + len(r.Headers) + rowBytes))
}

func (c *chunk) records() iter.Seq2[int32, *record.Record] {
	return func(yield func(int32, *record.Record) bool) {
		for _, r := range c.runs {
			for i := range r.rows {
				if !yield(r.partition, &r.rows[i].Record) {
					return
				}
			}
		}
	}
}

// fileRuns returns where each partition's rows are in the chunk's file.
func (c *chunk) fileRuns() (runs []overlay.Run) {
	var position int64
	for _, r := range c.runs {
		if len(r.rows) == 0 {
			continue
		}

		last := &r.rows[len(r.rows)-1]
		end := position + int64(len(r.rows))
		runs = append(runs,
			overlay.Run{Partition: r.partition, From: position, To: end, Last: last.Offset, MaxAppendMs: last.AppendMs})
		position = end
	}
	return runs
}

// readChunk reads records that the tail lacks, until it has them all or the chunk is full.
func (j *job) readChunk(ctx context.Context) (*chunk, error) {
	c := &chunk{limit: j.settings.chunkBytes()}
	for i, p := range j.tail.parts {
		if p.next < j.logs[i].end {
			c.runs = append(c.runs, run{partition: int32(i), from: p.next, to: p.next})
		}
	}
	var files *manifest.Files
	if j.tail.replacesBase {
		var err error
		files, err = j.tail.overlay.Files(ctx)
		if err != nil {
			return nil, err
		}
	}
	var taken atomic.Int64
	group, reading := errgroup.WithContext(ctx)
	for range min(readers, len(c.runs)) {
		r := &runReader{job: j, chunk: c, files: files}
		group.Go(func() error { return r.readRuns(reading, &taken) })
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	c.runs = slices.DeleteFunc(c.runs, func(r run) bool { return r.to == r.from })
	return c, j.recheck(ctx, c)
}

// runReader fills some runs of a chunk.
type runReader struct {
	job    *job
	chunk  *chunk
	files  *manifest.Files // of the table, if the tail replaces its rows
	arena  stored.Arena
	values stored.ValueDecoder
}

// readRuns fills runs until none is left. taken counts those that the chunk's readers have begun.
func (r *runReader) readRuns(ctx context.Context, taken *atomic.Int64) error {
	for !r.chunk.full() {
		i := int(taken.Add(1)) - 1
		if i >= len(r.chunk.runs) {
			break
		}
		next := &r.chunk.runs[i]
		read := r.readLog
		if next.from < r.job.logs[next.partition].from {
			read = r.readTable
		}
		if err := read(ctx, next); err != nil {
			return fmt.Errorf("partition %d: %w", next.partition, err)
		}
	}
	return nil
}

var errChunkFull = errors.New("the chunk is full")

// readTable fills a run from the table.
func (r *runReader) readTable(ctx context.Context, into *run) error {
	below := func(f manifest.File) bool { return f.Last < into.from }
	files := slices.DeleteFunc(slices.Clone(r.files.Data[into.partition]), below)
	err := r.job.table.Rows(ctx, r.files, files, func(row *datafile.Row) error {
		if row.Offset < into.from {
			return nil
		}
		kept := datafile.Row{Record: row.Record, AppendMs: row.AppendMs}
		r.arena.Keep(&kept.Record)
		into.rows = append(into.rows, kept)
		into.to = row.Offset + 1
		r.chunk.count(&kept.Record)
		if r.chunk.full() {
			return errChunkFull
		}
		return nil
	})
	if errors.Is(err, errChunkFull) {
		return nil
	}
	into.to = r.job.logs[into.partition].from
	return err
}

// readLog fills a run from Redis.
func (r *runReader) readLog(ctx context.Context, into *run) (err error) {
	j := r.job
	log := &j.logs[into.partition]
	r.values, err = stored.NewValueDecoder(j.topic.Config.StorageCompression, j.settings.MaxValueBytes, j.Dictionaries,
		j.topic.Name, j.topicID())
	if err != nil {
		return err
	}
	span := stored.Range{Keys: log.keys, Status: &log.status, From: into.from, End: log.end}
	reader := stored.NewReader(j.Redis, stored.Resolver{Source: j.Batches, MaxBytes: resolveBytes}, span)
	for more := true; more; {
		first := len(into.rows)
		encoded := false // all records of a page agree in this
		more, err = reader.Read(ctx, func(in *stored.Record) {
			into.rows = append(into.rows, datafile.Row{Record: in.Record, AppendMs: in.AppendMs})
			r.arena.Keep(&into.rows[len(into.rows)-1].Record)
			encoded = in.Encoded
		})
		if err != nil {
			return err
		}
		for i := first; i < len(into.rows); i++ {
			row := &into.rows[i]
			if encoded {
				if err := r.decode(ctx, log, row); err != nil {
					return fmt.Errorf("offset %d: %w", row.Offset, err)
				}
			}
			r.chunk.count(&row.Record)
			if r.chunk.full() {
				into.rows, into.to = into.rows[:i+1], row.Offset+1
				return nil
			}
		}
	}
	into.to = log.end
	return nil
}

// decode undoes the compression at rest of a row's value.
func (r *runReader) decode(ctx context.Context, log *partitionLog, row *datafile.Row) error {
	if r.values.Codec == compress.None {
		return nil
	}
	value, err := r.values.Decode(ctx, r.job.Redis, log.keys, row.Value)
	if err != nil {
		return err
	}
	decoded := record.Record{Value: value}
	r.arena.Keep(&decoded)
	row.Value = decoded.Value
	return nil
}
