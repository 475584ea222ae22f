package pagewriter

import "bytes"

const (
	// minDictionaryValues is the fewest values for which a dictionary saves more than its own page costs.
	minDictionaryValues = 32
	// A column counts as unique if its first sampleValues values have fewer than sampleRepeats repeats. Ids and times
	// are thus given up before a whole page of them has been hashed.
	sampleValues, sampleRepeats = 1024, 8
	// entryBytes is the memory of a dictionary's entry besides its value: an offset, a fingerprint and up to four slots.
	entryBytes = 4 + fingerprintBytes + 4*4
	// minSlots is the size of an empty hash table, a power of two.
	minSlots = 512
)

// valueList holds values of one column, as parquet-go's encodings take them.
type valueList struct {
	data    []byte
	offsets []uint32 // 0, and the end of each value; unused if width is set
	width   int      // of each number, or 0 for byte arrays
}

func (l *valueList) len() int {
	if l.width > 0 {
		return len(l.data) / l.width
	}
	return len(l.offsets) - 1
}

func (l *valueList) at(i int) []byte {
	if l.width > 0 {
		return l.data[i*l.width:][:l.width]
	}
	return l.data[l.offsets[i]:l.offsets[i+1]]
}

// truncate keeps the first n values of a list that has offsets.
func (l *valueList) truncate(n int) {
	l.offsets = l.offsets[:n+1]
	l.data = l.data[:l.offsets[n]]
}

// dictionary holds the distinct values of one chunk, in the order of their first use. Numbers are compared by their bits,
// which keeps -0 and each NaN as they are.
type dictionary struct {
	entries      valueList
	fingerprints []fingerprint // of the entries
	slots        []int32       // a hash table with linear probing, at most half full: an entry's index + 1, or 0
	closed       bool          // the chunk's further pages hold their values themselves
}

func (d *dictionary) reset() {
	d.entries = valueList{data: d.entries.data[:0], offsets: append(d.entries.offsets[:0], 0)}
	d.fingerprints = d.fingerprints[:0]
	d.closed = false
}

// bytes returns the memory of the entries.
func (d *dictionary) bytes() int { return len(d.entries.data) + entryBytes*d.entries.len() }

func (d *dictionary) capacity() int {
	return cap(d.entries.data) + 4*cap(d.entries.offsets) + fingerprintBytes*cap(d.fingerprints) + 4*cap(d.slots)
}

// encode adds a page's values, and returns their indexes in the memory of dst. It fails if the dictionary would exceed
// maxBytes of memory, or if less than half of the chunk's first page are repeats. The dictionary then keeps the entries
// that it had and is closed, because readers expect no page of indexes after a page of values.
func (d *dictionary) encode(dst []int32, values *valueList, maxBytes int) (indexes []int32, ok bool) {
	before := d.entries.len()
	tooFew := before == 0 && values.len() < minDictionaryValues
	if d.closed || tooFew {
		d.closed = true
		return dst, false
	}

	indexes = grown(dst[:0], values.len())[:values.len()]
	if !d.addAll(indexes, values, maxBytes) {
		d.entries.truncate(before)
		d.closed = true
	}
	return indexes, !d.closed
}

// addAll sets the index of each value, and reports whether they were within the limits of encode.
func (d *dictionary) addAll(indexes []int32, values *valueList, maxBytes int) bool {
	firstPage := d.entries.len() == 0
	if firstPage {
		d.rehash(max(len(d.slots)/2, minSlots)) // a chunk tends to have as many entries as the one before it
	}

	for i := range indexes {
		value := values.at(i)
		f := fingerprintOf(value)
		slot := d.find(f, value)
		if *slot != 0 {
			indexes[i] = *slot - 1
			continue
		}

		distinct := d.entries.len() + 1
		full := d.bytes()+len(value)+entryBytes > maxBytes
		unique := i >= sampleValues && i-distinct < sampleRepeats
		fewRepeats := firstPage && (unique || 2*distinct > len(indexes))
		if full || fewRepeats {
			return false
		}

		indexes[i] = int32(distinct - 1)
		d.insert(slot, f, value)
	}
	return true
}

// find returns the slot that has a value, or else the empty slot where it belongs.
func (d *dictionary) find(f fingerprint, value []byte) *int32 {
	mask := uint64(len(d.slots) - 1)
	for at := f.hash(); ; at++ {
		slot := &d.slots[at&mask]
		if *slot == 0 {
			return slot
		}

		entry := int(*slot - 1)
		if d.fingerprints[entry] != f {
			continue
		}
		if len(value) < fingerprintBytes || bytes.Equal(d.entries.at(entry), value) {
			return slot
		}
	}
}

func (d *dictionary) insert(slot *int32, f fingerprint, value []byte) {
	d.fingerprints = append(grown(d.fingerprints, 1), f)
	d.entries.data = append(grown(d.entries.data, len(value)), value...)
	d.entries.offsets = append(grown(d.entries.offsets, 1), uint32(len(d.entries.data)))
	*slot = int32(d.entries.len())

	if 2*d.entries.len() > len(d.slots) {
		d.rehash(2 * len(d.slots))
	}
}

func (d *dictionary) rehash(slots int) {
	d.slots = grown(d.slots[:0], slots)[:slots]
	clear(d.slots)
	for i, f := range d.fingerprints {
		*d.find(f, d.entries.at(i)) = int32(i + 1)
	}
}
