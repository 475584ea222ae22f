package partition

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// timeIndexInterval is the minimum number of records that a regular entry of the time index covers.
const timeIndexInterval = 1000

// State fields of the time index. Each entry has a field with timesPrefix, and tailField describes the records after
// the last entry.
const (
	timesPrefix = "t:"
	tailField   = "tail"
)

const unknownTimestamp = redisstream.UnknownTimestamp

// interval is one entry of the time index. It holds the largest timestamp of the records after the previous entry, up
// to offset last.
type interval struct {
	last  int64 // offset
	maxMs int64
}

// timeIndex is a partition's sparse time index. The records after its last entry are its tail.
type timeIndex struct {
	entries []interval
	from    int64 // offset of the tail's first record
	count   int64 // records in the tail
	maxMs   int64 // their largest timestamp
}

// add indexes count more offsets, which end at offset last. A tail that is long enough becomes an entry.
func (t *timeIndex) add(last, count, maxMs int64) {
	if t.count == 0 || maxMs > t.maxMs {
		t.maxMs = maxMs
	}
	t.count += count
	if t.count >= timeIndexInterval {
		t.close(last)
	}
}

// close makes the tail an entry that ends at offset last.
func (t *timeIndex) close(last int64) {
	t.entries = append(t.entries, interval{last, t.maxMs})
	t.from, t.count = last+1, 0
}

// fields returns the state fields to write: the tail, and the entries from index before on.
func (t *timeIndex) fields(before int) []field {
	fields := []field{{Name: tailField, Value: fmt.Sprintf("%d %d %d", t.from, t.count, t.maxMs)}}
	for _, e := range t.entries[before:] {
		fields = append(fields, field{Name: timesField(e.last), Value: strconv.FormatInt(e.maxMs, 10)})
	}
	return fields
}

// find returns the first range [first, end) at or after offset from that may hold a timestamp at or after ms. end is 0
// for the tail. ok is false if there is no such range.
func (t *timeIndex) find(from, ms int64) (first, end int64, ok bool) {
	i, _ := slices.BinarySearchFunc(t.entries, from, func(e interval, o int64) int { return cmp.Compare(e.last, o) })
	for ; i < len(t.entries); i++ {
		if t.entries[i].maxMs >= ms {
			return max(from, t.firstOffset(i)), t.entries[i].last + 1, true
		}
	}
	return max(from, t.from), 0, t.count > 0 && t.maxMs >= ms
}

// firstOffset returns the first offset of interval i.
func (t *timeIndex) firstOffset(i int) int64 {
	if i == 0 {
		return 0
	}
	return t.entries[i-1].last + 1
}

// largest returns an upper bound of the timestamps from offset from on. known is false if some of them are not indexed.
func (t *timeIndex) largest(from int64) (ms int64, known bool) {
	ms = math.MinInt64
	for _, e := range t.entries {
		if e.last >= from {
			ms = max(ms, e.maxMs)
		}
	}
	if t.count > 0 {
		ms = max(ms, t.maxMs)
	}
	return ms, ms != unknownTimestamp
}

// summarize returns the values that a roll records for the segment that starts at offset from: its largest timestamp,
// or -1, and that of the index's tail, or nil.
func (t *timeIndex) summarize(from int64) (largest int64, tail *int64) {
	ms, _ := t.largest(from)
	if t.count > 0 && t.maxMs != unknownTimestamp {
		tail = new(t.maxMs)
	}
	return redisstream.KnownTimestamp(ms), tail
}

// offsets returns the offsets of the entries in [first, last].
func (t *timeIndex) offsets(first, last int64) (offsets []int64) {
	for _, e := range t.entries {
		if first <= e.last && e.last <= last {
			offsets = append(offsets, e.last)
		}
	}
	return offsets
}

// timeBound states that no record in [first, end) has a timestamp above maxMs. An end of 0 means the log end.
type timeBound struct {
	first, end int64
	maxMs      int64
}

// bounds returns the bounds for the records from offset from on, ordered by descending timestamp and then by offset.
func (t *timeIndex) bounds(from int64) []timeBound {
	var all []timeBound
	i, _ := slices.BinarySearchFunc(t.entries, from, func(e interval, o int64) int { return cmp.Compare(e.last, o) })
	for ; i < len(t.entries); i++ {
		all = append(all, timeBound{max(from, t.firstOffset(i)), t.entries[i].last + 1, t.entries[i].maxMs})
	}
	if t.count > 0 {
		all = append(all, timeBound{max(from, t.from), 0, t.maxMs})
	}
	slices.SortStableFunc(all, func(a, b timeBound) int { return cmp.Compare(b.maxMs, a.maxMs) })
	return all
}

// dropBefore removes the entries below the log start and returns their fields. It copies the array, because an append
// in flight has a copy of t that shares it.
func (t *timeIndex) dropBefore(logStart int64) []string {
	i, _ := slices.BinarySearchFunc(t.entries, logStart, func(e interval, o int64) int {
		return cmp.Compare(e.last, o)
	})
	fields := make([]string, 0, i)
	for _, e := range t.entries[:i] {
		fields = append(fields, timesField(e.last))
	}
	t.entries = slices.Clone(t.entries[i:])
	return fields
}

// load restores the index of a log that ends at end. The stored index may be ahead of the stream, so entries at or
// above end are dropped, and a tail that does not match gets an unknown timestamp.
func (t *timeIndex) load(entries []interval, tail timeIndex, end int64) {
	slices.SortFunc(entries, func(a, b interval) int { return cmp.Compare(a.last, b.last) })
	entries = slices.Compact(entries)
	for len(entries) > 0 && entries[len(entries)-1].last >= end {
		entries = entries[:len(entries)-1]
	}
	*t = timeIndex{entries: entries}
	if n := len(entries); n > 0 {
		t.from = entries[n-1].last + 1
	}
	if tail.from == t.from && tail.from+tail.count == end {
		t.count, t.maxMs = tail.count, tail.maxMs
	} else if t.from < end {
		t.count, t.maxMs = end-t.from, unknownTimestamp
	}
}

func timesField(last int64) string { return timesPrefix + strconv.FormatInt(last, 10) }

func decodeInterval(name, value string) (interval, error) {
	last, err := strconv.ParseInt(strings.TrimPrefix(name, timesPrefix), 10, 64)
	if err != nil {
		return interval{}, fmt.Errorf("time index field %q: %w", name, err)
	}
	maxMs, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return interval{}, fmt.Errorf("time index value %q: %w", value, err)
	}
	return interval{last, maxMs}, nil
}

func decodeTail(value string) (timeIndex, error) {
	var t timeIndex
	if _, err := fmt.Sscanf(value, "%d %d %d", &t.from, &t.count, &t.maxMs); err != nil {
		return timeIndex{}, fmt.Errorf("time index tail %q: %w", value, err)
	}
	return t, nil
}
