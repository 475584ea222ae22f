package pagewriter

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/korvet-io/korvet/test/testseed"
)

// row has each physical type, as a required, an optional or a repeated column.
type row struct {
	Offset  int64              `parquet:"offset,delta,uncompressed,id(1)"`
	Time    int64              `parquet:"time,delta,timestamp(microsecond:utc),id(2)"`
	Key     *string            `parquet:"key,id(3)"`
	Flag    *bool              `parquet:"flag,id(4)"`
	Small   *int32             `parquet:"small,id(5)"`
	Price   int64              `parquet:"price,decimal(2:18),id(6)"`
	Narrow  *float32           `parquet:"narrow,id(7)"`
	Wide    *float64           `parquet:"wide,id(8)"`
	ID      [16]byte           `parquet:"id,uuid,id(9)"`
	Grid    [][]int64          `parquet:"grid,list,id(10)"`
	Options map[string]*option `parquet:"options,optional,id(11)"`
}

type option struct {
	Name string `parquet:"name"`
	Set  []bool `parquet:"set,list"`
}

// randomRow returns a row whose optional values are each present with a probability.
func randomRow(r *rand.Rand, offset int64, presence float64) *row {
	present := func() bool { return r.Float64() < presence }
	v := &row{Offset: offset, Time: int64(r.Uint64()), Price: r.Int64N(2000) - 1000, ID: [16]byte{3: byte(r.Uint32())}}
	if present() {
		v.Key = new(strings.Repeat(fmt.Sprint(r.IntN(500)), r.IntN(4)))
	}
	if present() {
		v.Flag, v.Small = new(r.IntN(9) > 0), new(int32(r.Uint32()))
	}
	if present() {
		v.Narrow, v.Wide = new(r.Float32()), new(r.NormFloat64())
	}
	for len(v.Grid) < 3 && present() {
		v.Grid = append(v.Grid, []int64{offset, -offset}[:r.IntN(3)])
	}
	if present() {
		v.Options = map[string]*option{"a": nil, "b": {Name: "x", Set: []bool{true, false, true}[:r.IntN(4)]}}
	}
	return v
}

func appendValue(c *Column, v parquet.Value) {
	repetition := byte(v.RepetitionLevel())
	if v.IsNull() {
		c.Null(repetition, byte(v.DefinitionLevel()))
		return
	}
	switch v.Kind() {
	case parquet.Boolean:
		c.Bool(repetition, v.Boolean())
	case parquet.Int32:
		c.Int32(repetition, v.Int32())
	case parquet.Int64:
		c.Int64(repetition, v.Int64())
	case parquet.Float:
		c.Float(repetition, v.Float())
	case parquet.Double:
		c.Double(repetition, v.Double())
	case parquet.ByteArray:
		c.Bytes(repetition, v.ByteArray())
	default:
		c.Fixed(repetition, v.ByteArray())
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeBoth writes the same pages and row groups with a File and with parquet-go's writer.
func writeBoth(t *testing.T, r *rand.Rand, pages int) (ours, theirs []byte) {
	schema := parquet.SchemaOf(row{})
	var ourFile, theirFile bytes.Buffer
	f := New(&ourFile, schema, Options{
		CreatedBy: "test version 1(build 2)", Codec: &parquet.Snappy, SortedBy: "offset", Filtered: "key",
	})
	options := []parquet.WriterOption{
		schema, parquet.CreatedBy("test", "1", "2"), parquet.Compression(&parquet.Snappy),
		parquet.SortingWriterConfig(parquet.SortingColumns(parquet.Ascending("offset"))),
		parquet.BloomFilters(parquet.SplitBlockFilter(filterBits, "key")), parquet.DataPageStatistics(false),
	}
	for _, c := range f.Columns {
		if !hasBounds(c.typ.Kind()) {
			options = append(options, parquet.SkipPageBounds(c.path...))
		}
	}
	w := parquet.NewGenericWriter[any](&theirFile, options...)
	var offset int64
	for range pages {
		presence := []float64{0, 0.3, 0.9, 1}[r.IntN(4)]
		for range 1 + r.IntN(200) {
			offset++
			values := schema.Deconstruct(nil, randomRow(r, offset, presence))
			for _, v := range values {
				appendValue(f.Columns[v.Column()], v)
			}
			_, err := w.WriteRows([]parquet.Row{values})
			must(t, err)
		}
		for i, c := range f.Columns {
			if r.IntN(4) > 0 {
				must(t, c.EndPage())
				must(t, w.ColumnWriters()[i].Flush())
				c.Shrink()
			}
		}
		if r.IntN(4) == 0 {
			must(t, f.EndRowGroup())
			must(t, w.Flush())
		}
	}
	_, err := f.Close()
	must(t, err)
	must(t, w.Close())
	return ourFile.Bytes(), theirFile.Bytes()
}

// contents is a file, without the places of its indexes and the column indexes that have no bounds.
type contents struct {
	meta    *format.FileMetaData
	pieces  [][]byte // pages, bloom filters and indexes
	indexed int      // chunks with a column index
}

func contentsOf(t *testing.T, data []byte) contents {
	file, err := parquet.OpenFile(bytes.NewReader(data), int64(len(data)))
	must(t, err)
	c := contents{meta: file.Metadata()}
	add := func(offset, length int64) { c.pieces = append(c.pieces, data[offset:offset+length]) }
	for _, group := range c.meta.RowGroups {
		for i := range group.Columns {
			k := &group.Columns[i]
			add(k.MetaData.DataPageOffset, k.MetaData.TotalCompressedSize)
			add(k.MetaData.BloomFilterOffset, int64(k.MetaData.BloomFilterLength))
			add(k.OffsetIndexOffset, int64(k.OffsetIndexLength))
			if hasBounds(parquet.Kind(k.MetaData.Type)) {
				add(k.ColumnIndexOffset, int64(k.ColumnIndexLength))
			} else if k.ColumnIndexOffset != 0 {
				c.indexed++
			}
			k.OffsetIndexOffset = 0
			k.ColumnIndexOffset, k.ColumnIndexLength = 0, 0
		}
	}
	return c
}

// countAsDataPages gives a footer of parquet-go the encoding statistics that a File writes.
func countAsDataPages(meta *format.FileMetaData) {
	for _, group := range meta.RowGroups {
		for _, column := range group.Columns {
			for i, counted := range column.MetaData.EncodingStats {
				if counted.PageType == format.DataPageV2 {
					column.MetaData.EncodingStats[i].PageType = format.DataPage
				}
			}
		}
	}
}

func TestFilesEqualThoseOfParquetGo(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.First(), 1))
	for _, pages := range []int{0, 1, 2, 5, 30} {
		ourFile, theirFile := writeBoth(t, r, pages)
		ours, theirs := contentsOf(t, ourFile), contentsOf(t, theirFile)
		countAsDataPages(theirs.meta)
		if !reflect.DeepEqual(ours.meta, theirs.meta) {
			t.Fatalf("%d pages: the footer is\n%+v\nwant\n%+v", pages, ours.meta, theirs.meta)
		}
		for i := range ours.pieces {
			if !bytes.Equal(ours.pieces[i], theirs.pieces[i]) {
				t.Fatalf("%d pages: piece %d is\n%x\nwant\n%x", pages, i, ours.pieces[i], theirs.pieces[i])
			}
		}
		if ours.indexed > 0 {
			t.Fatalf("%d pages: %d chunks without bounds have a column index", pages, ours.indexed)
		}
	}
}

func twoColumns(dst io.Writer) *File {
	group := parquet.Group{"id": parquet.UUID(), "text": parquet.String()}
	return New(dst, parquet.NewSchema("test", group), Options{Codec: &parquet.Uncompressed})
}

func TestValuesThatWouldDamageTheFileAreRefused(t *testing.T) {
	for want, idSizes := range map[string][]int{"the column's length": {15}, "has 1 rows": {16, 16}} {
		f := twoColumns(io.Discard)
		for _, size := range idSizes {
			f.Columns[0].Fixed(0, make([]byte, size))
		}
		f.Columns[1].Bytes(0, nil)
		if _, err := f.Close(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ids of %v bytes: %v, want %q", idSizes, err, want)
		}
	}
}

func TestShrinkForgetsALargePageAfterTwoSmallOnes(t *testing.T) {
	c := twoColumns(io.Discard).Columns[1]
	for page, size := range []int{1 << 20, 100, 100} {
		c.Bytes(0, make([]byte, size))
		must(t, c.EndPage())
		c.Shrink()
		if kept := cap(c.values) >= 1<<20; kept != (page < 2) {
			t.Errorf("after a page of %d bytes, the buffer holds %d", size, cap(c.values))
		}
	}
}
