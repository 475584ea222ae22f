package keyindex

import (
	"bytes"
	"hash/maphash"
)

// seed makes fingerprints unpredictable, so that producers cannot choose keys that collide. They are never stored.
var seed = maphash.MakeSeed()

func fingerprint(key []byte) uint32 { return uint32(maphash.Bytes(seed, key)) }

// Row locates a row: a number that the caller gives its data file, and its position there.
type Row struct{ File, Position uint32 }

// Set maps keys to their newest rows. The zero value is empty. It is safe for concurrent use while nobody calls Put.
type Set struct {
	entries []setEntry
	keys    []byte   // of all entries, one after the other
	slots   []uint32 // open addressing: 1 + an index into entries, or 0
	// filter has a bit for each fingerprint's low bits. It is small enough for the processor's cache, and settles most
	// of the lookups in a scan.
	filter []uint64
}

type setEntry struct {
	fingerprint uint32
	keyEnd      uint32 // in keys
	row         Row
}

const (
	minSlots          = 1 << 12
	filterBitsPerSlot = 16
	// entryBytes is a key's memory without the key: its entry with room to grow, and up to four slots with their bits.
	entryBytes = 20 + 4*(4+filterBitsPerSlot/8)
)

// Put makes row the newest of a key, and returns the row that it replaces. All keys together must stay below 4 GiB.
func (s *Set) Put(key []byte, row Row) (previous Row, replaced bool) {
	if 2*len(s.entries) >= len(s.slots) {
		s.grow()
	}
	f := fingerprint(key)
	if number, found := s.find(f, key); found {
		e := &s.entries[number]
		previous, e.row = e.row, row
		return previous, true
	}
	s.keys = append(s.keys, key...)
	s.entries = append(s.entries, setEntry{f, uint32(len(s.keys)), row})
	s.link(f, uint32(len(s.entries)))
	return Row{}, false
}

// Has reports whether the set holds a key.
func (s *Set) Has(key []byte) bool {
	_, found := s.Number(key)
	return found
}

// Number returns how many keys the set had when a key was first put.
func (s *Set) Number(key []byte) (number int, found bool) {
	if s.Len() == 0 {
		return 0, false
	}
	return s.match(fingerprint(key), key)
}

// At returns the key with a number, and its row. The caller must not modify the key.
func (s *Set) At(number int) (key []byte, row Row) {
	return s.key(uint32(number)), s.entries[number].row
}

// Len returns the number of keys.
func (s *Set) Len() int { return len(s.entries) }

// Bytes estimates the set's memory.
func (s *Set) Bytes() int64 { return int64(cap(s.keys)) + int64(len(s.entries))*entryBytes }

func (s *Set) grow() {
	n := max(minSlots, 2*len(s.slots))
	s.slots, s.filter = make([]uint32, n), make([]uint64, n*filterBitsPerSlot/64)
	for i := range s.entries {
		s.link(s.entries[i].fingerprint, uint32(i+1))
	}
}

func (s *Set) link(f, number uint32) {
	mask := uint32(len(s.slots) - 1)
	slot := f & mask
	for s.slots[slot] != 0 {
		slot = (slot + 1) & mask
	}
	s.slots[slot] = number
	s.filter[f>>6&uint32(len(s.filter)-1)] |= 1 << (f & 63)
}

// find returns the number of a key with fingerprint f. The set must have slots.
func (s *Set) find(f uint32, key []byte) (number int, found bool) {
	mask := uint32(len(s.slots) - 1)
	for slot := f & mask; s.slots[slot] != 0; slot = (slot + 1) & mask {
		if i := s.slots[slot] - 1; s.entries[i].fingerprint == f && bytes.Equal(s.key(i), key) {
			return int(i), true
		}
	}
	return 0, false
}

func (s *Set) key(i uint32) []byte {
	if s.keys == nil { // Its only key is the empty one, which differs from null.
		return []byte{}
	}
	if i == 0 {
		return s.keys[:s.entries[0].keyEnd]
	}
	return s.keys[s.entries[i-1].keyEnd:s.entries[i].keyEnd]
}

// match is find for a row's key, which may be null. That differs from the empty one.
func (s *Set) match(f uint32, key []byte) (number int, found bool) {
	if key == nil {
		return 0, false
	}
	return s.find(f, key)
}

// candidates calls do with the indexes of the fingerprints that some key of the set has.
func (s *Set) candidates(fingerprints []uint32, do func(index int)) {
	filter := s.filter
	words := uint32(len(filter) - 1)
	mask := uint32(len(s.slots) - 1)
	for i, f := range fingerprints {
		if filter[f>>6&words]&(1<<(f&63)) == 0 {
			continue
		}
		for slot := f & mask; s.slots[slot] != 0; slot = (slot + 1) & mask {
			if s.entries[s.slots[slot]-1].fingerprint == f {
				do(i)
				break
			}
		}
	}
}
