package keyroute

import (
	"hash/maphash"
	"slices"
)

// index maps keys to their partitions. It holds 64-bit hashes, so that its memory does not depend on the keys' length.
type index struct {
	seed    maphash.Seed
	single  map[uint64]int32 // the keys in one partition, which are nearly all
	several map[uint64][]int32
	size    int // pairs of a key and a partition
}

func newIndex() *index {
	return &index{seed: maphash.MakeSeed(), single: map[uint64]int32{}, several: map[uint64][]int32{}}
}

// partitions returns a new list of those that have a key. The one that was added most recently is last.
func (x *index) partitions(key []byte) []int32 {
	hash := maphash.Bytes(x.seed, key)
	if partition, ok := x.single[hash]; ok {
		return []int32{partition}
	}
	return slices.Clone(x.several[hash])
}

func (x *index) add(key []byte, partition int32) { x.replace(key, partition, partition) }

func (x *index) remove(key []byte, partition int32) { x.replace(key, partition) }

// replace removes a partition from a key's list, and appends others.
func (x *index) replace(key []byte, removed int32, added ...int32) {
	list := x.partitions(key)
	x.size -= len(list)
	list = slices.DeleteFunc(list, func(p int32) bool { return p == removed })
	list = append(list, added...)
	x.size += len(list)

	hash := maphash.Bytes(x.seed, key)
	delete(x.single, hash)
	delete(x.several, hash)
	if len(list) == 1 {
		x.single[hash] = list[0]
	} else if len(list) > 1 {
		x.several[hash] = list
	}
}
