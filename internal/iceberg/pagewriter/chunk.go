package pagewriter

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// chunk holds a column's ended pages in the open row group, and their statistics.
type chunk struct {
	pages     io.ReadWriteSeeker
	locations []format.PageLocation // relative to the first data page
	meta      format.ColumnMetaData
	rows      int64

	indexer     parquet.ColumnIndexer // nil unless the column has bounds
	least, most parquet.Value         // null until a page has a value
	text        textBounds
	// How often each level occurs, page after page.
	repetitionCounts, definitionCounts []int64
}

// PageIndex describes the pages of a chunk.
type PageIndex struct {
	Bounds  *format.ColumnIndex // nil unless the column has bounds
	Offsets format.OffsetIndex
}

var chunkBuffers = parquet.NewBufferPool()

// hasBounds reports whether the pages of columns of a type have bounds. Manifests have them anyway. The footer would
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
	offset := k.meta.TotalCompressedSize
	size, err := e.writeTo(k.pages, &k.meta)
	if err != nil {
		return err
	}

	k.locations = append(k.locations, format.PageLocation{
		Offset: offset, CompressedPageSize: int32(size), FirstRowIndex: k.rows,
	})
	k.countPage(format.DataPage, e.encoding)
	k.rows += int64(c.rows())
	k.meta.NumValues += int64(c.count)
	k.meta.Statistics.NullCount += int64(c.nulls)
	if c.typ.Kind() == parquet.ByteArray {
		k.meta.SizeStatistics.UnencodedByteArrayDataBytes += int64(len(c.values))
	}
	k.repetitionCounts = appendCounts(k.repetitionCounts, c.repetitions, c.maxRepetition)
	k.definitionCounts = appendCounts(k.definitionCounts, c.definitions, c.maxDefinition)

	if hasBounds(c.typ.Kind()) {
		c.addBounds()
	}
	if c.BoundsText && e.encoding != format.RLEDictionary { // the dictionary gives the bounds of the other pages
		k.text.addAll(c.pageValues())
	}
	if c.filtered {
		c.addHashes()
	}
	return nil
}

// countPage counts a page by its encoding. Engines skip a chunk by its dictionary only if all data pages use that.
//
// Data pages of version 2 are counted as format.DataPage too. Doris and Impala look only at that kind, so they would
// miss the pages after a fallback from the dictionary, and with them the rows that match a filter.
func (k *chunk) countPage(kind format.PageType, encoding format.Encoding) {
	for i, counted := range k.meta.EncodingStats {
		if counted.PageType == kind && counted.Encoding == encoding {
			k.meta.EncodingStats[i].Count++
			return
		}
	}

	k.meta.EncodingStats = append(k.meta.EncodingStats, format.PageEncodingStats{PageType: kind, Encoding: encoding, Count: 1})
	k.meta.Encoding = append(k.meta.Encoding, encoding)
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
	if err := c.writeDictionary(out); err != nil {
		return format.ColumnMetaData{}, PageIndex{}, fmt.Errorf("write the dictionary of column %v: %w", c.path, err)
	}
	if text := c.chunk.text; text.least != nil {
		c.text.add(text.least, text.most)
	}

	meta, index := c.describeChunk(out.position)
	pages := c.chunk.pages
	defer chunkBuffers.PutBuffer(pages)
	c.chunk = chunk{}
	c.dictionary.reset()

	_, err := pages.Seek(0, io.SeekStart)
	if err == nil {
		_, err = io.Copy(out, pages)
	}
	return meta, index, err
}

// writeDictionary writes the chunk's dictionary page, if any of its data pages needs one.
func (c *Column) writeDictionary(out *output) error {
	if c.dictionary.entries.len() == 0 {
		return nil
	}

	e := encodedPages.Get().(*encodedPage)
	defer e.release()
	if err := c.encodeDictionary(e); err != nil {
		return err
	}

	k := &c.chunk
	k.meta.DictionaryPageOffset = out.position
	k.countPage(format.DictionaryPage, format.Plain)
	if c.BoundsText {
		k.text.addAll(&c.dictionary.entries)
	}
	_, err := e.writeTo(out, &k.meta)
	return err
}

// describeChunk returns the metadata of the chunk, given the position of its first data page in the file.
func (c *Column) describeChunk(position int64) (format.ColumnMetaData, PageIndex) {
	k := &c.chunk
	meta := k.meta
	meta.Type = format.Type(c.typ.Kind())
	meta.PathInSchema = c.path
	meta.Codec = c.codec.CompressionCodec()
	meta.DataPageOffset = position
	if c.maxDefinition > 0 {
		meta.Encoding = append(meta.Encoding, format.RLE)
	}
	slices.Sort(meta.Encoding)
	meta.Encoding = slices.Compact(meta.Encoding)

	k.text.describe(&meta.Statistics)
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
