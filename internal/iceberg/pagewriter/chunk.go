package pagewriter

import (
	"bytes"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// chunk holds a column's ended pages in the open row group, and their statistics.
type chunk struct {
	pages     io.ReadWriteSeeker
	locations []format.PageLocation // relative to the first page
	meta      format.ColumnMetaData
	rows      int64

	indexer     parquet.ColumnIndexer // nil unless the column has bounds
	least, most parquet.Value         // null until a page has a value
	// How often each level occurs, page after page.
	repetitionCounts, definitionCounts []int64
}

// PageIndex describes the pages of a chunk.
type PageIndex struct {
	Bounds  *format.ColumnIndex // nil unless the column has bounds
	Offsets format.OffsetIndex
}

var chunkBuffers = parquet.NewBufferPool()

// hasBounds reports whether the file has the bounds of columns of a type. Manifests have them anyway. The footer would
// hold byte arrays untruncated, and parquet-go compares decimals as unsigned. Trino fails on the bounds of a float
// column that was later promoted to double (trinodb/trino#30544).
func hasBounds(k parquet.Kind) bool {
	return k != parquet.ByteArray && k != parquet.FixedLenByteArray && k != parquet.Float
}

// addPage adds the open page to the chunk, given its encoding.
func (c *Column) addPage(e *encodedPage) error {
	k := &c.chunk
	if k.pages == nil {
		k.pages = chunkBuffers.GetBuffer()
	}
	size := 0
	for _, part := range [][]byte{e.header.Bytes(), e.repetitions, e.definitions, e.values} {
		if _, err := k.pages.Write(part); err != nil {
			return err
		}
		size += len(part)
	}
	k.locations = append(k.locations, format.PageLocation{
		Offset: k.meta.TotalCompressedSize, CompressedPageSize: int32(size), FirstRowIndex: k.rows,
	})
	k.rows += int64(c.rows())
	k.meta.NumValues += int64(c.count)
	k.meta.Statistics.NullCount += int64(c.nulls)
	k.meta.TotalCompressedSize += int64(size)
	k.meta.TotalUncompressedSize += int64(size - len(e.values) + len(e.plain))
	if c.typ.Kind() == parquet.ByteArray {
		k.meta.SizeStatistics.UnencodedByteArrayDataBytes += int64(len(c.values))
	}
	k.repetitionCounts = appendCounts(k.repetitionCounts, c.repetitions, c.maxRepetition)
	k.definitionCounts = appendCounts(k.definitionCounts, c.definitions, c.maxDefinition)
	if hasBounds(c.typ.Kind()) {
		c.addBounds()
	}
	if c.filtered {
		c.addHashes()
	}
	return nil
}

// appendCounts appends how often each level occurs, if the column has such levels.
func appendCounts(counts []int64, levels []byte, highest byte) []int64 {
	if highest == 0 {
		return nil
	}
	for level := range int(highest) + 1 {
		counts = append(counts, int64(bytes.Count(levels, []byte{byte(level)})))
	}
	return counts
}

// sumCounts adds up the pages' counts of each level.
func sumCounts(counts []int64, highest byte) []int64 {
	if highest == 0 {
		return nil
	}
	sums := make([]int64, int(highest)+1)
	for i, count := range counts {
		sums[i%len(sums)] += count
	}
	return sums
}

// addBounds adds the bounds of the open page to the chunk.
func (c *Column) addBounds() {
	k := &c.chunk
	if k.indexer == nil {
		k.indexer = c.typ.NewColumnIndexer(parquet.DefaultColumnIndexSizeLimit)
	}
	least, most, ok := c.typ.NewPage(0, c.count-c.nulls, c.typ.NewValues(c.values, nil)).Bounds()
	k.indexer.IndexPage(int64(c.count), int64(c.nulls), least, most)
	if !ok {
		return
	}
	if k.least.IsNull() || c.typ.Compare(least, k.least) < 0 {
		k.least = least
	}
	if k.most.IsNull() || c.typ.Compare(most, k.most) > 0 {
		k.most = most
	}
}

// writeChunk writes the column's pages, which must be at least one, and begins a new chunk.
func (c *Column) writeChunk(out *output) (format.ColumnMetaData, PageIndex, error) {
	meta, index := c.describeChunk(out.position)
	pages := c.chunk.pages
	defer chunkBuffers.PutBuffer(pages)
	c.chunk = chunk{}
	_, err := pages.Seek(0, io.SeekStart)
	if err == nil {
		_, err = io.Copy(out, pages)
	}
	return meta, index, err
}

// describeChunk returns the metadata of the chunk, given its position in the file.
func (c *Column) describeChunk(position int64) (format.ColumnMetaData, PageIndex) {
	k := &c.chunk
	meta := k.meta
	meta.Type = format.Type(c.typ.Kind())
	meta.PathInSchema = c.path
	meta.Codec = c.codec.CompressionCodec()
	meta.DataPageOffset = position
	meta.Encoding = []format.Encoding{c.encoding.Encoding()}
	if c.maxDefinition > 0 {
		meta.Encoding = append(meta.Encoding, format.RLE)
		slices.Sort(meta.Encoding)
	}
	meta.EncodingStats = []format.PageEncodingStats{
		{PageType: format.DataPageV2, Encoding: c.encoding.Encoding(), Count: int32(len(k.locations))},
	}
	meta.SizeStatistics.RepetitionLevelHistogram = sumCounts(k.repetitionCounts, c.maxRepetition)
	meta.SizeStatistics.DefinitionLevelHistogram = sumCounts(k.definitionCounts, c.maxDefinition)
	if !k.least.IsNull() {
		meta.Statistics.MinValue, meta.Statistics.MaxValue = k.least.Bytes(), k.most.Bytes()
	}

	index := PageIndex{Offsets: format.OffsetIndex{PageLocations: k.locations}}
	for i := range k.locations {
		index.Offsets.PageLocations[i].Offset += position
	}
	if k.indexer != nil {
		index.Bounds = new(k.indexer.ColumnIndex())
		index.Bounds.RepetitionLevelHistogram = k.repetitionCounts
		index.Bounds.DefinitionLevelHistogram = k.definitionCounts
	}
	return meta, index
}
