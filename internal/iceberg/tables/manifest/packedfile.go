package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/codec"
)

// A process keeps the manifest entries of every table that it uses, and a table with years of history has hundreds of
// thousands. The Iceberg library holds each column's statistics twice, in a list and in a map, which takes ten times
// the space of their Avro encoding. So entries of data files are kept in that encoding, beside the few values that
// reads and merges need of every file.

// packedVersion is the Iceberg format version of the encoding.
const packedVersion = 2

// entryPacker packs the entries of one manifest.
type entryPacker struct {
	spec   iceberg.PartitionSpec
	schema *iceberg.Schema
	last   *fileContents // of the previous entry; most neighbours can share theirs
}

func newEntryPacker() *entryPacker {
	return &entryPacker{spec: Spec(), schema: BaseSchema(), last: &fileContents{}}
}

// pack returns an equal entry that takes less memory. Entries of delete files and of unusual files stay as they are.
func (p *entryPacker) pack(e iceberg.ManifestEntry) iceberg.ManifestEntry {
	d := e.DataFile()
	values := d.Partition()
	partition, hasPartition := values[PartitionFieldID].(int32)
	ownSpec := hasPartition && len(values) == 1 && int(d.SpecID()) == p.spec.ID()
	parquetData := d.ContentType() == iceberg.EntryContentData && d.FileFormat() == iceberg.ParquetFile
	if !ownSpec || !parquetData {
		return e
	}

	encoded, err := codec.EncodeDataFile(d, p.spec, p.schema, packedVersion)
	if err != nil {
		return e
	}
	if contents := contentsOf(d); !contents.equal(p.last) {
		p.last = contents
	}

	packed := &packedFile{file: NewFile(partition, e), contents: p.last, encoded: string(encoded), packer: p}
	packed.file.Entry = packed
	// Avro stores a string as it is, so the location needs no memory of its own.
	at := strings.Index(packed.encoded, d.FilePath())
	packed.file.Location = packed.encoded[at : at+len(d.FilePath())]
	return withDataFile(e, packed)
}

// unpacked returns an entry in the only form that the library can write to a manifest.
func unpacked(e iceberg.ManifestEntry) iceberg.ManifestEntry {
	if packed, ok := e.DataFile().(*packedFile); ok {
		return withDataFile(e, packed.decode())
	}
	return e
}

// withDataFile returns a copy of an entry with another description of its file.
func withDataFile(e iceberg.ManifestEntry, d iceberg.DataFile) iceberg.ManifestEntry {
	var sequence *int64 // a new file inherits its snapshot's
	if e.SequenceNum() >= 0 {
		sequence = new(e.SequenceNum())
	}
	return iceberg.NewManifestEntry(e.Status(), new(e.SnapshotID()), sequence, e.FileSequenceNum(), d)
}

// fileContents is what decides whether a data file needs a backfill or a reconversion. It does not change.
type fileContents struct {
	counted   []int         // the ids of the columns whose values the manifest counts, in ascending order
	nanCounts map[int]int64 // they hold the file's tally
}

func contentsOf(d iceberg.DataFile) *fileContents {
	if packed, ok := d.(*packedFile); ok {
		return packed.contents
	}
	return &fileContents{counted: slices.Sorted(maps.Keys(d.ValueCounts())), nanCounts: d.NaNValueCounts()}
}

func (c *fileContents) equal(other *fileContents) bool {
	return slices.Equal(c.counted, other.counted) && maps.Equal(c.nanCounts, other.nanCounts)
}

// counts reports whether the manifest counts a column's values. For korvet's own files, that means that the file has
// the column.
func (c *fileContents) counts(id int) bool {
	_, found := slices.BinarySearch(c.counted, id)
	return found
}

// packedFile implements iceberg.DataFile. It decodes the statistics at each access.
type packedFile struct {
	file     File
	contents *fileContents
	encoded  string
	packer   *entryPacker
}

func (p *packedFile) decode() iceberg.DataFile {
	d, err := codec.DecodeDataFile([]byte(p.encoded), p.packer.spec, p.packer.schema, packedVersion)
	if err != nil { // the same codec has encoded these bytes, and they have never left memory
		panic(fmt.Sprintf("decode packed manifest entry of %s: %v", p.file.Location, err))
	}
	return d
}

func (p *packedFile) ContentType() iceberg.ManifestEntryContent { return iceberg.EntryContentData }

func (p *packedFile) FileFormat() iceberg.FileFormat { return iceberg.ParquetFile }

func (p *packedFile) FilePath() string { return p.file.Location }

func (p *packedFile) Count() int64 { return p.file.Rows }

func (p *packedFile) FileSizeBytes() int64 { return p.file.Bytes }

func (p *packedFile) SpecID() int32 { return int32(p.packer.spec.ID()) }

func (p *packedFile) Partition() map[int]any { return map[int]any{PartitionFieldID: p.file.Partition} }

func (p *packedFile) ColumnSizes() map[int]int64 { return p.decode().ColumnSizes() }

func (p *packedFile) ValueCounts() map[int]int64 { return p.decode().ValueCounts() }

func (p *packedFile) NullValueCounts() map[int]int64 { return p.decode().NullValueCounts() }

func (p *packedFile) NaNValueCounts() map[int]int64 { return p.decode().NaNValueCounts() }

func (p *packedFile) DistinctValueCounts() map[int]int64 { return p.decode().DistinctValueCounts() }

func (p *packedFile) LowerBoundValues() map[int][]byte { return p.decode().LowerBoundValues() }

func (p *packedFile) UpperBoundValues() map[int][]byte { return p.decode().UpperBoundValues() }

func (p *packedFile) KeyMetadata() []byte { return p.decode().KeyMetadata() }

func (p *packedFile) SplitOffsets() []int64 { return p.decode().SplitOffsets() }

func (p *packedFile) EqualityFieldIDs() []int { return p.decode().EqualityFieldIDs() }

func (p *packedFile) SortOrderID() *int { return p.decode().SortOrderID() }

func (p *packedFile) FirstRowID() *int64 { return p.decode().FirstRowID() }

func (p *packedFile) ReferencedDataFile() *string { return p.decode().ReferencedDataFile() }

func (p *packedFile) ContentOffset() *int64 { return p.decode().ContentOffset() }

func (p *packedFile) ContentSizeInBytes() *int64 { return p.decode().ContentSizeInBytes() }
