package datafile

import (
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/zstd"
	"github.com/parquet-go/parquet-go/format"

	"github.com/korvet-io/korvet/internal/record/compress"
)

// Options configures a Writer.
type Options struct {
	PageBytes     int  // all columns start a new page after this many bytes of keys, values and headers
	RowGroupBytes int  // likewise for a row group, which is buffered in memory, compressed
	KeyBloom      bool // write a bloom filter of the keys, with ten bits per row
	CreatedBy     string
	Turns         Turns    // limits concurrent encoding; nil means no limit
	Typed         []Column // in addition to the fixed columns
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
}

// DefaultPageBytes is the page size, before encoding, that keeps both a file and its index small. See
// docs/adr/data-files.md.
const DefaultPageBytes = 512 << 10

// creator is the application name in the footer of korvet's files.
const creator = "korvet"

// pageCodec compresses pages with libzstd, which takes a third of the time of the pure Go encoder.
type pageCodec struct{ zstd.Codec }

// Encode implements parquet-go's codec. A page without bytes has an empty frame.
func (c *pageCodec) Encode(dst, src []byte) ([]byte, error) {
	if len(src) == 0 {
		return c.Codec.Encode(dst, src)
	}
	return compress.AppendZstdFast(dst[:0], src), nil
}

// batchRows is how many rows are buffered before they are passed to the column writers.
const batchRows = 512

// Writer writes one data file. Pages of all columns begin at the same rows, so that one row is in one page of each.
type Writer struct {
	options   Options
	partition int32
	out       *tailWriter
	file      *parquet.GenericWriter[any]
	columns   []*parquet.ColumnWriter
	typed     []node
	values    [][]parquet.Value // by column
	arena     []byte            // keys, values and headers of the buffered rows
	buffered  int
	page      int // bytes in the open page
	rowGroup  int
	summary   Summary
}

// NewWriter begins a data file of one partition.
func NewWriter(dst io.Writer, partition int32, o Options) *Writer {
	all := schemaWith(o.Typed)
	options := []parquet.WriterOption{
		all,
		parquet.Compression(&pageCodec{}),
		parquet.PageBufferSize(2*o.PageBytes + 64<<10), // never reached: Write ends the pages first
		parquet.DataPageStatistics(false),
		parquet.SortingWriterConfig(parquet.SortingColumns(parquet.Ascending("offset"))),
		parquet.CreatedBy(creator, o.CreatedBy, ""),
	}
	for _, path := range all.Columns() {
		if column, _ := all.Lookup(path...); !hasBounds(format.Type(column.Node.Type().Kind())) {
			options = append(options, parquet.SkipPageBounds(path...))
		}
	}
	if o.KeyBloom {
		options = append(options, parquet.BloomFilters(parquet.SplitBlockFilter(10, "key")))
	}
	w := &Writer{options: o, partition: partition, out: &tailWriter{dst: dst}}
	w.file = parquet.NewGenericWriter[any](w.out, options...)
	w.columns = w.file.ColumnWriters()
	w.values = make([][]parquet.Value, len(w.columns))
	l := layOut(o.Typed)
	w.typed = l.roots
	w.summary.Typed = l.measured
	w.summary.TypedBounds = make([]Bounds, len(l.measured))
	return w
}

// errOrder reports a bug in the caller.
var errOrder = errors.New("offsets are not ascending")

// Write appends one row, whose offset must be above the previous row's. It does not retain r.
func (w *Writer) Write(r *Row) error {
	if w.summary.Rows > 0 && r.Offset <= w.summary.LastOffset {
		return fmt.Errorf("write row: %w: %d after %d", errOrder, r.Offset, w.summary.LastOffset)
	}
	before := len(w.arena)
	w.put(partitionColumn, parquet.Int32Value(w.partition))
	w.put(offsetColumn, parquet.Int64Value(r.Offset))
	w.put(timestampColumn, parquet.Int64Value(Micros(r.Timestamp)))
	w.put(appendTimeColumn, parquet.Int64Value(Micros(r.AppendMs)))
	w.put(keyColumn, w.optional(r.Key, 0, 1))
	w.put(valueColumn, w.optional(r.Value, 0, 1))
	if err := w.headers(r.Headers); err != nil {
		return fmt.Errorf("write row %d: %w", r.Offset, err)
	}
	w.cells(r.Cells)
	w.updateSummary(r)
	w.buffered++
	w.page += len(w.arena) - before + 8
	if w.page >= w.options.PageBytes {
		return w.endPage()
	}
	if w.buffered == batchRows {
		return w.flush()
	}
	return nil
}

func (w *Writer) put(column int, v parquet.Value) {
	w.values[column] = append(w.values[column], v)
}

// optional converts a nullable value and sets its levels.
func (w *Writer) optional(b []byte, repetition, definition int) parquet.Value {
	if b == nil {
		return leveled(parquet.Value{}, repetition, definition-1)
	}
	return leveled(parquet.ByteArrayValue(w.copy(b)), repetition, definition)
}

// leveled sets a value's levels. Columns are written one at a time, so the value needs no column index. Value.Level
// sets that too, and took an eighth of the encoding time.
func leveled(v parquet.Value, repetition, definition int) parquet.Value {
	v.SetRepetitionLevel(repetition)
	v.SetDefinitionLevel(definition)
	return v
}

// copy copies b into the arena. If the arena is reallocated, earlier values keep the old one alive until they are
// flushed.
func (w *Writer) copy(b []byte) []byte {
	from := len(w.arena)
	w.arena = append(w.arena, b...)
	return w.arena[from:len(w.arena):len(w.arena)]
}

func (w *Writer) headers(section []byte) error {
	repetition := 0
	err := eachHeader(section, func(key, value []byte) {
		w.put(headerKeyColumn, leveled(parquet.ByteArrayValue(w.copy(encodeHeaderKey(key))), repetition, headerPresent))
		w.put(headerValueColumn, w.optional(value, repetition, headerValuePresent))
		repetition = 1
	})
	if err == nil && repetition == 0 {
		none := leveled(parquet.Value{}, 0, noHeaders)
		w.put(headerKeyColumn, none)
		w.put(headerValueColumn, none)
	}
	return err
}

func (w *Writer) updateSummary(r *Row) {
	s := &w.summary
	if s.Rows == 0 {
		s.FirstOffset = r.Offset
		s.MinTimestamp, s.MaxTimestamp = r.Timestamp, r.Timestamp
		s.MinAppendMs, s.MaxAppendMs = r.AppendMs, r.AppendMs
	}
	s.Rows++
	if r.Value == nil {
		s.NullValues++
	}
	s.LastOffset = r.Offset
	s.MinTimestamp, s.MaxTimestamp = min(s.MinTimestamp, r.Timestamp), max(s.MaxTimestamp, r.Timestamp)
	s.MinAppendMs, s.MaxAppendMs = min(s.MinAppendMs, r.AppendMs), max(s.MaxAppendMs, r.AppendMs)
}

// flush passes the buffered rows to the column writers.
func (w *Writer) flush() error {
	if w.buffered == 0 {
		return nil
	}
	var err error
	w.options.Turns.Do(func() {
		for i, c := range w.columns {
			if _, err = c.WriteRowValues(w.values[i]); err != nil {
				err = fmt.Errorf("write column %d: %w", i, err)
				return
			}
			clear(w.values[i])
			w.values[i] = w.values[i][:0]
		}
	})
	if err != nil {
		return err
	}
	w.arena, w.buffered = w.arena[:0], 0
	return nil
}

// endPage ends the page of each column, and the row group when it is full.
func (w *Writer) endPage() error {
	if err := w.flush(); err != nil {
		return err
	}
	for i, c := range w.columns { // in memory: nothing is written before the row group ends
		var err error
		w.options.Turns.Do(func() { err = c.Flush() })
		if err != nil {
			return fmt.Errorf("write page of column %d: %w", i, err)
		}
	}
	w.rowGroup += w.page
	w.page = 0
	if w.rowGroup < w.options.RowGroupBytes {
		return nil
	}
	w.rowGroup = 0
	if err := w.file.Flush(); err != nil {
		return fmt.Errorf("write row group: %w", err)
	}
	return nil
}

// Summary returns the statistics of the rows written so far.
func (w *Writer) Summary() Summary { return w.summary }

// Close writes the last rows and the footer. It does not close the destination.
func (w *Writer) Close() (Summary, error) {
	if err := w.endPage(); err != nil {
		return w.summary, err
	}
	if err := w.file.Flush(); err != nil {
		return w.summary, fmt.Errorf("write row group: %w", err)
	}
	w.out.hold = true
	if err := w.file.Close(); err != nil {
		return w.summary, fmt.Errorf("encode footer: %w", err)
	}
	if err := w.out.finish(w.file.File().Metadata()); err != nil {
		return w.summary, fmt.Errorf("write footer: %w", err)
	}
	for i := range w.summary.TypedBounds {
		w.summary.TypedBounds[i].close()
	}
	for i := range w.file.File().Metadata().RowGroups {
		w.summary.RowGroups = append(w.summary.RowGroups,
			w.file.File().Metadata().RowGroups[i].Columns[0].MetaData.DataPageOffset)
	}
	return w.summary, nil
}
