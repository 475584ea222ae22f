package lookup

import (
	"iter"
	"slices"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
)

const (
	// chunkRecords is about how many records a chunk has. A search compares all fingerprints of a tail's last chunk, and
	// looks into the directory of each other one.
	chunkRecords = 16 << 10
	// chunkOffsets bounds the offsets that a chunk spans, so that their distances from the first fit into 32 bits.
	chunkOffsets = 1 << 31
	// recordBytes is the memory of a record in an open chunk, whose slices have room to grow.
	recordBytes = 12
	chunkBytes  = 160
)

// chunk indexes the keys of the offsets [from, to) in Redis. It never changes: a chunk that grows is replaced by one that
// shares the beginnings of its slices.
type chunk struct {
	from, to int64
	seen     int64 // records and markers
	lastMs   int64 // the append time of the last record
	sealed   bool

	// unindexed means that there was no memory for the next three fields.
	unindexed    bool
	offsets      []uint32               // of the candidates, as distances from the field from
	fingerprints []keyindex.Fingerprint // of their keys; nil once there is a directory
	directory    *keyindex.Directory

	// outdated is set by a search that misses a record. The next refresh then reads the chunk's offsets again.
	outdated *atomic.Bool
}

// entry is a record that a key may be found in.
type entry struct {
	offset      int64
	fingerprint keyindex.Fingerprint
}

// piece is the outcome of reading some offsets for a chunk.
type piece struct {
	reading
	entries []entry
	lastMs  int64
}

func emptyChunk(from int64) *chunk { return &chunk{from: from, to: from, outdated: &atomic.Bool{}} }

// with returns the chunk extended by the piece that follows it. Only a tail's last chunk may be extended, and only once.
func (c chunk) with(p *piece, a *account) *chunk {
	c.to = p.to
	c.seen += p.seen
	c.lastMs = max(c.lastMs, p.lastMs)

	if c.unindexed || (len(p.entries) > 0 && !a.reserve(recordBytes*int64(len(p.entries)))) {
		c.unindexed = true
		c.offsets, c.fingerprints = nil, nil
		return &c
	}
	for _, e := range p.entries {
		c.offsets = append(c.offsets, uint32(e.offset-c.from))
		c.fingerprints = append(c.fingerprints, e.fingerprint)
	}
	return &c
}

// seal returns the chunk with a directory instead of its fingerprints.
func (c chunk) seal() *chunk {
	c.sealed = true
	if !c.unindexed {
		c.offsets = slices.Clone(c.offsets)
		c.directory = keyindex.NewDirectory(c.fingerprints)
		c.fingerprints = nil
	}
	return &c
}

// candidates yields, newest first, the offsets whose keys may have a fingerprint. The chunk must be indexed.
func (c *chunk) candidates(f keyindex.Fingerprint) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		if c.directory != nil {
			for position := range c.directory.Candidates(f) {
				if !yield(c.from + int64(c.offsets[position])) {
					return
				}
			}
			return
		}
		for position, other := range slices.Backward(c.fingerprints) {
			if other == f && !yield(c.from+int64(c.offsets[position])) {
				return
			}
		}
	}
}

// needsReading reports whether a refresh should replace the chunk. It waits for twice the room that an unindexed one needs,
// so that it is not read in vain.
func (c *chunk) needsReading(a *account) bool {
	return c.outdated.Load() || (c.unindexed && a.hasRoom(2*recordBytes*c.seen))
}

func (c *chunk) bytes() int64 {
	bytes := chunkBytes + 4*int64(cap(c.offsets)+cap(c.fingerprints))
	if c.directory != nil {
		bytes += keyindex.DirectoryBytes(int64(len(c.offsets)))
	}
	return bytes
}
