package batch

import (
	"math"
	"unicode/utf8"
)

// The timestamps (ms) that an Iceberg timestamptz, 64 bits of microseconds, can hold.
const (
	MinTableTimestamp = math.MinInt64 / 1000
	MaxTableTimestamp = math.MaxInt64 / 1000
)

// validateRecords validates b.records in one pass and sets the batch's timestamp range and null key count. Up to gaps
// offsets may be missing between the records.
func (b *Batch) validateRecords(gaps int) error {
	recs, at := b.records, 0
	previous := -1 // the last record's offset delta
	b.MinTimestamp, b.MaxTimestamp = math.MaxInt64, math.MinInt64
	b.NullKeyCount = 0
	for index := range b.Count {
		size, start := readVarint32(recs, at)
		if start < 0 || size < 0 || size > len(recs)-start {
			return invalidRecord(index, "its length does not fit the batch")
		}
		at = start + size
		delta, offset, nullKey, problem := checkRecord(recs[start:at], b.anyHeaderKey)
		if problem == "" && (offset <= previous || offset > int(index)+gaps) {
			problem = "its offset delta is not its index"
		}
		if problem != "" {
			return invalidRecord(index, problem)
		}
		previous = offset
		timestamp := addSaturating(b.BaseTimestamp, delta)
		b.MinTimestamp = min(b.MinTimestamp, timestamp)
		b.MaxTimestamp = max(b.MaxTimestamp, timestamp)
		if nullKey {
			b.NullKeyCount++
		}
	}
	if at != len(recs) {
		return refuse(ErrInvalidRecord, "%d bytes follow the last of %d records", len(recs)-at, b.Count)
	}
	return nil
}

// checkRecord validates one record, given without its length prefix. problem is empty if the record is valid.
func checkRecord(rec []byte, anyHeaderKey bool) (timestampDelta int64, offsetDelta int, nullKey bool, problem string) {
	timestampDelta, at := readVarint64(rec, 1) // after the attributes, which have no bits in use
	offsetDelta, at = readVarint32(rec, at)
	keySize, at := readVarint32(rec, at)
	at = skip(rec, at, keySize)
	valueSize, at := readVarint32(rec, at)
	at = skip(rec, at, valueSize)
	headers, at := readVarint32(rec, at)
	switch {
	case at < 0:
		return 0, 0, false, "a field does not fit the record"
	case headers < 0 || headers > len(rec)-at:
		return 0, 0, false, "its number of headers is wrong"
	}
	for ; headers > 0; headers-- {
		at, problem = checkHeader(rec, at, anyHeaderKey)
		if problem != "" {
			return 0, 0, false, problem
		}
	}
	if at != len(rec) {
		return 0, 0, false, "bytes follow its last header"
	}
	return timestampDelta, offsetDelta, keySize < 0, ""
}

func checkHeader(rec []byte, at int, anyKey bool) (next int, problem string) {
	keySize, start := readVarint32(rec, at)
	if start >= 0 && keySize < 0 {
		return -1, "a header key is null"
	}
	at = skip(rec, start, keySize)
	if at >= 0 && !anyKey && !utf8.Valid(rec[start:at]) {
		return -1, "a header key is not UTF-8"
	}
	valueSize, at := readVarint32(rec, at)
	at = skip(rec, at, valueSize)
	if at < 0 {
		return -1, "a header does not fit the record"
	}
	return at, ""
}

// skip moves past a field of size bytes; size -1 is null. Like the varint readers, it propagates position -1 as a
// failure.
func skip(b []byte, at, size int) int {
	if at < 0 || size < -1 || size > len(b)-at {
		return -1
	}
	return at + max(size, 0)
}

// checkTimestamps rejects timestamps that a table cannot hold, so that no record can block a partition's tiering later.
func (b *Batch) checkTimestamps() error {
	indexes := b.TimestampsOutside(MinTableTimestamp, MaxTableTimestamp)
	if len(indexes) == 0 {
		return nil
	}
	return &RecordError{
		Kind: ErrInvalidTimestamp, Indexes: indexes, Reason: "its timestamp is beyond 64 bits of microseconds",
	}
}

func addSaturating(a, b int64) int64 {
	sum := a + b
	switch {
	case a > 0 && b > 0 && sum < 0:
		return math.MaxInt64
	case a < 0 && b < 0 && sum >= 0:
		return math.MinInt64
	}
	return sum
}
