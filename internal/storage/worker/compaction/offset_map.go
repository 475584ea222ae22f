package compaction

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// offsetMap maps each key to the ID of its newest record, in bounded memory. It stores 128 bits of each key's SHA-256,
// so collisions are infeasible to find.
type offsetMap struct {
	slots []offsetSlot
	free  int            // how many more keys fit
	first redisstream.ID // ID of the first record that was put
}

// offsetSlot holds one key and the ID of its newest record, relative to offsetMap.first.
type offsetSlot struct {
	key      [2]uint64
	seqDelta uint32 // difference of the sequence, plus one; 0: the slot is free
	msDelta  uint32 // difference of the time in ms, or msOverflow
}

const msOverflow = math.MaxUint32

// offsetSlotBytes is the size of one slot. A quarter of the slots stay free to keep lookups fast.
const offsetSlotBytes = 24

// newOffsetMap returns a map for the given number of keys, or for as many as fit in memory bytes.
func newOffsetMap(keys, memory int64) *offsetMap {
	maxSlots := max(memory/offsetSlotBytes, 4)
	slots := maxSlots
	if keys < maxSlots/4*3 {
		slots = keys/3*4 + 4
	}
	return &offsetMap{slots: make([]offsetSlot, slots), free: int(slots / 4 * 3)}
}

// slot returns the key's slot, or the free slot where it belongs, and the key's hash.
func (m *offsetMap) slot(key []byte) (*offsetSlot, [2]uint64) {
	sum := sha256.Sum256(key)
	k := [2]uint64{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
	at, _ := bits.Mul64(k[0], uint64(len(m.slots)))
	for m.slots[at].seqDelta != 0 && m.slots[at].key != k {
		at++
		if at == uint64(len(m.slots)) {
			at = 0
		}
	}
	return &m.slots[at], k
}

// put stores the ID of a key's record. IDs must increase from call to call. It returns the ID of the superseded record,
// or zero if there is none or its time did not fit in the slot. ok is false if the map is full.
func (m *offsetMap) put(key []byte, id redisstream.ID) (superseded redisstream.ID, ok bool) {
	s, k := m.slot(key)
	switch {
	case s.seqDelta != 0 && s.msDelta != msOverflow:
		superseded = redisstream.ID{Ms: m.first.Ms + uint64(s.msDelta), Seq: m.first.Seq + uint64(s.seqDelta) - 1}
	case s.seqDelta != 0:
	case m.free == 0:
		return redisstream.ID{}, false
	default:
		if m.first == (redisstream.ID{}) {
			m.first = id
		}
		m.free--
		s.key = k
	}
	seqDelta := id.Seq - m.first.Seq + 1
	if seqDelta > math.MaxUint32 {
		return redisstream.ID{}, false
	}
	s.seqDelta = uint32(seqDelta)
	s.msDelta = uint32(min(id.Ms-m.first.Ms, msOverflow))
	return superseded, true
}

// supersedes reports whether the key has a record above an offset.
func (m *offsetMap) supersedes(key []byte, offset int64) bool {
	s, _ := m.slot(key)
	return s.seqDelta != 0 && int64(m.first.Seq)+int64(s.seqDelta)-1 > offset
}
