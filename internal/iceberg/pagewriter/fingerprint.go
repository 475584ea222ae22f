package pagewriter

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"math/rand/v2"
)

// fingerprintBytes is the size of a fingerprint. A shorter value fits in one, with its length in the last byte.
const fingerprintBytes = 16

// fingerprint is a short value itself, or the hash of a longer one. Numbers and most repeated texts are short, and are
// thus hashed and compared without a call or a branch on their length.
type fingerprint struct{ low, high uint64 }

// The seeds are random, so that producers cannot choose values that collide. They have no effect on the file.
var (
	longSeed          = maphash.MakeSeed()
	lowSeed, highSeed = rand.Uint64(), rand.Uint64()
)

// fingerprintOf takes a value whose capacity is at least fingerprintBytes.
func fingerprintOf(value []byte) fingerprint {
	const lastByte = 56
	n := uint(len(value))
	if n >= fingerprintBytes {
		return fingerprint{maphash.Bytes(longSeed, value), fingerprintBytes << lastByte}
	}

	words := value[:fingerprintBytes]
	low := binary.LittleEndian.Uint64(words) & (1<<(8*n) - 1)
	high := binary.LittleEndian.Uint64(words[8:]) & (1<<(8*(max(n, 8)-8)) - 1)
	return fingerprint{low, high | uint64(n)<<lastByte}
}

// hash mixes as wyhash does, by folding the halves of a product. The second round spreads the bits whatever the seeds.
func (f fingerprint) hash() uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	high, low := bits.Mul64(f.low^lowSeed, f.high^highSeed)
	high, low = bits.Mul64(high^low, goldenRatio)
	return high ^ low
}
