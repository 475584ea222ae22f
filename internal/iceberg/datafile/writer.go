package datafile

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/parquet-go/parquet-go/compress/zstd"

	"github.com/korvet-io/korvet/internal/iceberg/pagewriter"
	"github.com/korvet-io/korvet/internal/record/compress"
)

// Options configures a Writer.
type Options struct {
	PageBytes     int  // the fixed columns start a new page after this many bytes of rows
	RowGroupBytes int  // limits a row group's records before encoding, and the memory in which it is buffered
	KeyBloom      bool // write a bloom filter of the keys, with ten or twenty bits per row
	KeyBounds     bool // measure the keys too, as the last of Summary.Typed
	Dense         bool // compress at a higher level
	CreatedBy     string
	Turns         *Turns   // limits concurrent encoding; nil means no limit
	Typed         []Column // in addition to the fixed columns
	// Names must be those of the table if there are typed columns, which may have the plain ones. Readers go by id.
	Names Names
}

// Summary holds the statistics of a data file that its manifest entry needs.
type Summary struct {
	Rows                       int64
	FirstOffset, LastOffset    int64
	MinTimestamp, MaxTimestamp int64 // of the records, ms
	NullValues                 int64
	MinAppendMs, MaxAppendMs   int64
	RowGroups                  []int64  // the file position of each row group; set by Close
	Typed                      []Column // the typed columns, and the primitive fields that are not in a list or a map
	TypedBounds                []Bounds // one per column of Typed; complete after Close

	ColumnSizes map[int]int64 // the bytes in the file of each primitive field, by id; set by Close
}

// DefaultPageBytes is the page size, before encoding, that keeps both a file and its index small. See
// docs/adr/data-files.md.
const DefaultPageBytes = 512 << 10

// creator is the application name in the footer of korvet's files.
const creator = "korvet"

// pageCodec compresses pages with libzstd, which takes a third of the time of the pure Go encoder.
type pageCodec struct {
	zstd.Codec
	dense bool // the fastest level misses the short repeats in a page of timestamps
}

// Encode implements parquet-go's codec. A page without bytes has an empty frame.
func (c *pageCodec) Encode(dst, src []byte) ([]byte, error) {
	if len(src) == 0 {
		return c.Codec.Encode(dst, src)
	}
	if c.dense {
		return compress.Zstd.Append(dst[:0], src, nil), nil
	}
	return compress.AppendZstdFast(dst[:0], src), nil
}

// clockBytes is how many bytes of rows are written between checks of whether the time slice is over.
const clockBytes = 16 << 10

// Writer writes one data file. Pages of the fixed columns begin at the same rows, so that one row is in one page of each.
// Consumers do not read typed columns, whose pages suit query engines instead.
type Writer struct {
	options   Options
	partition int32
	begun     bool  // the partition has a row
	previous  int64 // the offset of that row
	file      *pagewriter.File
	columns   []*pagewriter.Column
	typed     []node
	leaves    []*node
	page      int // bytes in the open page
	rowGroup  int // bytes of records in the open row group
	groupRows int
	summary   Summary

	appendTimeRows appendTimeRows

	sliceBegan time.Time
}

// NewWriter begins a data file of one partition.
func NewWriter(dst io.Writer, partition int32, o Options) *Writer {
	w := newWriter(dst, o, o.Names.Of(OffsetID))
	w.partition = partition
	return w
}

func newWriter(dst io.Writer, o Options, sortedBy string) *Writer {
	options := pagewriter.Options{
		CreatedBy: creator + " version " + o.CreatedBy + "(build )", Codec: &pageCodec{dense: o.Dense}, SortedBy: sortedBy,
	}
	if o.KeyBloom {
		options.Filtered = o.Names.Of(KeyID)
		options.Alias = appendKeyAsDuckDBPrints
	}
	w := &Writer{options: o, file: pagewriter.New(dst, schemaWith(o.Names, o.Typed), options), sliceBegan: time.Now()}
	w.columns = w.file.Columns
	l := layOut(o.Typed)
	w.typed = l.roots
	w.leaves = l.leaves
	w.chooseEncodings()
	w.summary.Typed = l.measured
	if o.KeyBounds {
		w.summary.Typed = append(w.summary.Typed, KeyColumn)
	}
	w.summary.TypedBounds = make([]Bounds, len(w.summary.Typed))
	return w
}

// errOrder reports a bug in the caller.
var errOrder = errors.New("offsets are not ascending")

// Write appends one row, whose offset must be above the previous row's. It does not retain r.
func (w *Writer) Write(r *Row) error {
	if w.begun && r.Offset <= w.previous {
		return fmt.Errorf("write row: %w: %d after %d", errOrder, r.Offset, w.previous)
	}
	w.begun = true
	w.previous = r.Offset

	before := w.page
	w.columns[partitionColumn].Int32(0, w.partition)
	w.columns[offsetColumn].Int64(0, r.Offset)
	w.columns[timestampColumn].Int64(0, Micros(r.Timestamp))
	w.columns[appendTimeColumn].Int64(0, Micros(r.AppendMs))
	w.optional(keyColumn, r.Key, 0, 1)
	w.optional(valueColumn, r.Value, 0, 1)
	if err := w.headers(r.Headers); err != nil {
		return fmt.Errorf("write row %d: %w", r.Offset, err)
	}
	w.page += 8
	w.rowGroup += w.page - before
	w.groupRows++

	w.cells(r.Cells)
	if r.LogAppendTime {
		w.appendTimeRows.add(w.summary.Rows, w.summary.Rows+1)
	}
	w.updateSummary(r)

	// Callers parse each row outside a turn, which takes longer than compressing it.
	if w.page/clockBytes != before/clockBytes {
		w.sliceBegan = w.options.Turns.yieldIfDue(w.sliceBegan)
	}

	return w.endDuePages()
}

// optional writes a nullable value, given the definition level of one that is not null.
func (w *Writer) optional(column int, b []byte, repetition, definition byte) {
	if b == nil {
		w.columns[column].Null(repetition, definition-1)
		return
	}
	w.columns[column].Bytes(repetition, b)
	w.page += len(b)
}

func (w *Writer) headers(section []byte) error {
	var repetition byte
	err := EachHeader(section, func(key, value []byte) {
		key = encodeHeaderKey(key)
		w.columns[headerKeyColumn].Bytes(repetition, key)
		w.page += len(key)
		w.optional(headerValueColumn, value, repetition, headerValuePresent)
		repetition = 1
	})
	if err == nil && repetition == 0 {
		w.columns[headerKeyColumn].Null(0, noHeaders)
		w.columns[headerValueColumn].Null(0, noHeaders)
	}
	return err
}

func (w *Writer) updateSummary(r *Row) {
	s := &w.summary
	if s.Rows == 0 {
		s.FirstOffset, s.LastOffset = r.Offset, r.Offset
		s.MinTimestamp, s.MaxTimestamp = r.Timestamp, r.Timestamp
		s.MinAppendMs, s.MaxAppendMs = r.AppendMs, r.AppendMs
	}
	s.Rows++
	if r.Value == nil {
		s.NullValues++
	}
	if w.options.KeyBounds {
		keys := &s.TypedBounds[len(s.TypedBounds)-1]
		if r.Key == nil {
			keys.Nulls++
		} else {
			keys.addBytes(Binary, r.Key)
		}
	}
	s.FirstOffset, s.LastOffset = min(s.FirstOffset, r.Offset), max(s.LastOffset, r.Offset)
	s.MinTimestamp, s.MaxTimestamp = min(s.MinTimestamp, r.Timestamp), max(s.MaxTimestamp, r.Timestamp)
	s.MinAppendMs, s.MaxAppendMs = min(s.MinAppendMs, r.AppendMs), max(s.MaxAppendMs, r.AppendMs)
}

// Close writes the last rows and the footer. It does not close the destination.
func (w *Writer) Close() (Summary, error) {
	if err := w.endPages(w.columns); err != nil {
		return w.summary, err
	}
	w.appendTimeRows.store(w.file.Footer())
	rowGroups, err := w.file.Close()
	if err != nil {
		return w.summary, fmt.Errorf("end data file: %w", err)
	}
	w.summary.RowGroups = rowGroups
	w.summary.ColumnSizes = columnSizes(w.file.Footer())
	w.addTextBounds()
	for i := range w.summary.TypedBounds {
		w.summary.TypedBounds[i].close(w.summary.Typed[i].Kind)
	}
	return w.summary, nil
}

// LargeRowMemory estimates what writing rows needs beyond a row group, in bytes, from their mean size. A row is never
// split, so a large one is held as it was read, and in the page and the compressed chunk of each column that has it.
func LargeRowMemory(bytes, rows int64) int64 {
	const largeRow, copies = 1 << 20, 6
	mean := bytes / max(rows, 1)
	if mean < largeRow {
		return 0
	}
	return copies * mean
}
