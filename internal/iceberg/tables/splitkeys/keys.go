package splitkeys

import (
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/record/keyhash"
)

// placement says which partitioners can have placed all keys of a group in their partition.
type placement struct {
	partition  int32
	partitions int
	ruledOut   uint8 // a bit for each partitioner
}

const allRuledOut = 1<<3 - 1

func (p *placement) add(key []byte) {
	for i, partitioner := range [...]func([]byte, int) int{keyhash.Java, keyhash.Librdkafka, keyhash.Sarama} {
		if p.ruledOut&(1<<i) == 0 && partitioner(key, p.partitions) != int(p.partition) {
			p.ruledOut |= 1 << i
		}
	}
}

// mayShareKeys reports whether two groups are in different partitions, and may have a key in common.
func (p placement) mayShareKeys(other placement) bool {
	return p.partition != other.partition && p.ruledOut|other.ruledOut == allRuledOut
}

// Keys holds the latest record of some keys in one partition. It is not safe for concurrent use.
type Keys struct {
	placement placement
	set       keyindex.Set
	times     []Times // by the key's number in set
	outdated  []bool  // likewise
}

// Times is a record's append time and timestamp, in ms.
type Times struct{ AppendMs, Timestamp int64 }

func (t Times) in(partition int32) keyindex.Arrival {
	return keyindex.Arrival{Partition: partition, AppendMs: t.AppendMs, Timestamp: t.Timestamp}
}

// NewKeys returns an empty set for one of a topic's partitions.
func NewKeys(partition int32, partitions int) *Keys {
	return &Keys{placement: placement{partition: partition, partitions: partitions}}
}

// Put makes a record the latest of its key. The caller chooses row, which stands for the record in the results.
func (k *Keys) Put(key []byte, row keyindex.Row, times Times) {
	k.placement.add(key)
	k.put(key, row, times, false)
}

func (k *Keys) put(key []byte, row keyindex.Row, times Times, outdated bool) (previous keyindex.Row, replaced bool) {
	previous, replaced = k.set.Put(key, row)
	if !replaced {
		k.times = append(k.times, times)
		k.outdated = append(k.outdated, outdated)
		return previous, false
	}

	number, _ := k.set.Number(key)
	k.times[number] = times
	k.outdated[number] = outdated
	return previous, true
}

// Merge adds newer records of the same partition. It returns the rows that those replace, and those of them that are
// outdated.
func (k *Keys) Merge(newer *Keys) (hidden []keyindex.Row) {
	k.placement.ruledOut |= newer.placement.ruledOut
	for number := range newer.Len() {
		key, row := newer.set.At(number)
		if previous, replaced := k.put(key, row, newer.times[number], newer.outdated[number]); replaced {
			hidden = append(hidden, previous)
		}
		if newer.outdated[number] {
			hidden = append(hidden, row)
		}
	}
	return hidden
}

// Compare compares the records with those of another set, and returns the rows of that set which become outdated.
func (k *Keys) Compare(other *Keys) (outdated []keyindex.Row) {
	if other.Len() == 0 || !k.placement.mayShareKeys(other.placement) {
		return nil
	}

	for number := range k.Len() {
		key, _ := k.set.At(number)
		otherNumber, shared := other.set.Number(key)
		if !shared || other.outdated[otherNumber] {
			continue
		}

		if k.supersedes(number, other.times[otherNumber].in(other.placement.partition)) {
			other.outdated[otherNumber] = true
			_, row := other.set.At(otherNumber)
			outdated = append(outdated, row)
		}
	}
	return outdated
}

// supersedes reports whether a record makes one of another partition outdated. If not, it is outdated itself afterwards.
func (k *Keys) supersedes(number int, other keyindex.Arrival) bool {
	if other.After(k.times[number].in(k.placement.partition)) {
		k.outdated[number] = true
	}
	return !k.outdated[number]
}

// Has reports whether the set holds a key.
func (k *Keys) Has(key []byte) bool { return k.set.Has(key) }

// Len returns the number of keys.
func (k *Keys) Len() int { return k.set.Len() }

// Bytes estimates the set's memory.
func (k *Keys) Bytes() int64 { return k.set.Bytes() + 16*int64(cap(k.times)) + int64(cap(k.outdated)) }

// All yields the keys.
func (k *Keys) All(yield func(key []byte) bool) {
	for number := range k.Len() {
		if key, _ := k.set.At(number); !yield(key) {
			return
		}
	}
}
