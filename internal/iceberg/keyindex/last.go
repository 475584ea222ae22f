package keyindex

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
)

// keysPerShare bounds a LastOffsets to about 100 MB, whatever the size of the keys.
const keysPerShare = 2_000_000

// LastOffsets holds the highest offset of each key in one share of all keys. It ignores the others, and the null key.
type LastOffsets struct {
	share, shares uint64
	offsets       map[[16]byte]int64 // by the key's digest
}

// Shares yields empty sets among which up to a number of keys are divided. The caller reads its records once for each.
func Shares(keys int64) iter.Seq[*LastOffsets] {
	return func(yield func(*LastOffsets) bool) {
		shares := uint64((keys + keysPerShare - 1) / keysPerShare)
		for share := range shares {
			if !yield(&LastOffsets{share, shares, map[[16]byte]int64{}}) {
				return
			}
		}
	}
}

func (l *LastOffsets) digest(key []byte) (_ [16]byte, inShare bool) {
	sum := sha256.Sum256(key)
	return [16]byte(sum[:16]), key != nil && binary.BigEndian.Uint64(sum[16:])%l.shares == l.share
}

// Put records that a key has a record at an offset.
func (l *LastOffsets) Put(key []byte, offset int64) {
	if digest, inShare := l.digest(key); inShare {
		l.offsets[digest] = max(l.offsets[digest], offset)
	}
}

// Get returns the highest offset of a key, or -1.
func (l *LastOffsets) Get(key []byte) int64 {
	digest, inShare := l.digest(key)
	offset, found := l.offsets[digest]
	if !inShare || !found {
		return -1
	}
	return offset
}

// All yields the highest offset of each key, in any order.
func (l *LastOffsets) All(yield func(int64) bool) {
	for _, offset := range l.offsets {
		if !yield(offset) {
			return
		}
	}
}
