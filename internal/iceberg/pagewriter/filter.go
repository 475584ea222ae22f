package pagewriter

import (
	"bytes"

	"github.com/parquet-go/parquet-go/bloom"
	"github.com/parquet-go/parquet-go/format"
)

// filterBits is the size of a bloom filter for each value, including nulls.
const filterBits = 10

// addHashes notes the values of the open page for the bloom filter.
func (c *Column) addHashes() {
	var alias []byte
	for i, end := range c.offsets[1:] {
		value := c.values[c.offsets[i]:end]
		c.hashes = append(c.hashes, bloom.XXH64{}.Sum64(value))
		if c.alias == nil {
			continue
		}

		alias = c.alias(alias[:0], value)
		if !bytes.Equal(alias, value) {
			c.hashes = append(c.hashes, bloom.XXH64{}.Sum64(alias))
		}
	}
}

// writeFilter writes the bloom filter of a chunk, if the column has one, and adds its place to the chunk's metadata.
func (c *Column) writeFilter(out *output, meta *format.ColumnMetaData) error {
	if !c.filtered {
		return nil
	}
	entries := max(meta.NumValues, int64(len(c.hashes)))
	filter := make(bloom.SplitBlockFilter, bloom.NumSplitBlocksOf(entries, filterBits))
	filter.InsertBulk(c.hashes)
	c.hashes = c.hashes[:0]

	header := format.BloomFilterHeader{NumBytes: int32(len(filter.Bytes()))}
	header.Algorithm.Value = &format.SplitBlockAlgorithm{}
	header.Hash.Value = &format.XxHash{}
	header.Compression.Value = &format.BloomFilterUncompressed{}
	encoded := newThriftBuffer()
	encoded.add(&header)
	if encoded.err != nil {
		return encoded.err
	}
	encoded.Write(filter.Bytes())
	meta.BloomFilterOffset, meta.BloomFilterLength = out.position, int32(encoded.Len())
	_, err := out.Write(encoded.Bytes())
	return err
}
