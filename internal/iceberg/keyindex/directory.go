package keyindex

import (
	"iter"
	"math/bits"
)

// Fingerprint is a hash of a key that is valid in this process only. Different keys can have the same one.
type Fingerprint uint32

// FingerprintOf returns a key's fingerprint.
func FingerprintOf(key []byte) Fingerprint { return Fingerprint(fingerprint(key)) }

// rowsPerBucketBits gives a Directory's buckets 4 to 8 rows on average.
const rowsPerBucketBits = 3

// Directory finds the positions of one fingerprint without reading the others, in at most 5 bytes a row. It keeps 29 bits
// of each fingerprint, so among 10 million rows, one search in 50 yields a position of another key. It never changes, and
// is safe for concurrent use.
type Directory struct {
	positionBits int
	bucketShift  int      // a fingerprint's high bits choose its bucket
	starts       []uint32 // of each bucket in entries, and their end
	entries      []uint32 // a fingerprint's low bits, followed by its position
}

// NewDirectory returns the directory of fewer than 2^32 fingerprints, which are given by position.
func NewDirectory(fingerprints []Fingerprint) *Directory {
	positionBits, bucketBits := directoryBits(int64(len(fingerprints)))
	d := &Directory{
		positionBits: positionBits, bucketShift: 32 - bucketBits,
		starts: make([]uint32, 1<<bucketBits+1), entries: make([]uint32, len(fingerprints)),
	}

	for _, f := range fingerprints {
		d.starts[f>>d.bucketShift]++
	}
	for i := 1; i < len(d.starts); i++ {
		d.starts[i] += d.starts[i-1]
	}

	// Each bucket is filled from its end, so its positions descend and its counter comes to rest at its start.
	for position, f := range fingerprints {
		next := &d.starts[f>>d.bucketShift]
		*next--
		d.entries[*next] = uint32(f)<<positionBits | uint32(position)
	}
	return d
}

func directoryBits(rows int64) (positionBits, bucketBits int) {
	positionBits = bits.Len64(uint64(max(rows-1, 0)))
	return positionBits, max(positionBits-rowsPerBucketBits, 0)
}

// DirectoryBytes returns the memory of a directory with a number of rows.
func DirectoryBytes(rows int64) int64 {
	const overhead = 80
	_, bucketBits := directoryBits(rows)
	return overhead + 4*rows + 4<<bucketBits
}

// Candidates yields, in descending order, all positions that have a fingerprint, and rarely another.
func (d *Directory) Candidates(f Fingerprint) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		bucket := f >> d.bucketShift
		tag := uint32(f) << d.positionBits
		for _, entry := range d.entries[d.starts[bucket]:d.starts[bucket+1]] {
			position := entry ^ tag
			if position>>d.positionBits == 0 && !yield(int64(position)) {
				return
			}
		}
	}
}
