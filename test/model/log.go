package model

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Record is a record as consumers see it, plus the model's bookkeeping.
type Record struct {
	Offset    int64
	Timestamp int64  // ms
	Key       []byte // nil is null
	Value     []byte
	Headers   []Header
	AppendMs  uint64 // in Redis's time
	Clean     uint64 // when compaction first covered it, or 0
	// Ghost marks a record that was compacted or manually trimmed. A broker's cache may still serve it for a while.
	Ghost bool
	// Removed marks a ghost that was trimmed or erased. No read may return it once the broker has read the log start.
	Removed bool
	// Deleted marks a record that an engine deleted from the table. It becomes a ghost once it leaves Redis.
	Deleted bool
	// Protected marks a deleted record that min.compaction.lag.ms keeps in a hidden file. It is no ghost until then.
	Protected bool
	// Hidden marks a record that compaction removed from the table's rows, and Compacted one that is in none of its
	// hidden files either. That becomes a ghost once it leaves Redis.
	Hidden, Compacted bool
	LeftRedis         uint64 // for a hidden record, a time before the step in which it left Redis, or 0
	EpochPlusOne      int32  // leader epoch of its append, plus 1; 0: not seen yet
}

// Header is one header of a record.
type Header struct {
	Key   string
	Value []byte // nil is null
}

// Log is the reference model of a partition's log, as Kafka defines it.
type Log struct {
	Start   int64    // log start offset
	End     int64    // log end offset
	Records []Record // in offset order, all in [Start, End)
	Past    []Record // records below the log start, in offset order; tables may keep them for a while
}

// Append adds records at the end; base is the offset that the first one was acknowledged with.
func (l *Log) Append(base int64, records []Record) error {
	if base != l.End {
		return fmt.Errorf("appended at offset %d, the log ends at %d", base, l.End)
	}
	for _, r := range records {
		r.Offset = l.End
		l.Records = append(l.Records, r)
		l.End++
	}
	return nil
}

// StartAt raises the log start.
func (l *Log) StartAt(offset int64) {
	l.Start = max(l.Start, offset)
	living := l.From(l.Start)
	l.Past = append(l.Past, l.Records[:len(l.Records)-len(living)]...)
	l.Records = living
}

// From returns the records at and after an offset.
func (l *Log) From(offset int64) []Record {
	i, _ := slices.BinarySearchFunc(l.Records, offset, func(r Record, o int64) int { return cmp.Compare(r.Offset, o) })
	return l.Records[i:]
}

// WithoutGhosts returns the log without ghosts.
func (l *Log) WithoutGhosts() *Log {
	solid := *l
	solid.Records = slices.DeleteFunc(slices.Clone(l.Records), func(r Record) bool { return r.Ghost })
	return &solid
}

// First is the offset of the first record that retention must leave, or the log end offset.
func (l *Log) First() int64 {
	for _, r := range l.Records {
		if !r.Ghost && !r.Deleted {
			return r.Offset
		}
	}
	return l.End
}

// Expired is the offset after the last record that was appended before a time.
func (l *Log) Expired(ms uint64) int64 {
	for _, r := range slices.Backward(l.Records) {
		if r.AppendMs < ms && !r.Ghost {
			return r.Offset + 1
		}
	}
	return l.Start
}

// FirstAppendedAt returns the offset of the first record appended at or after ms, or the log end offset.
func (l *Log) FirstAppendedAt(ms uint64) int64 {
	i := slices.IndexFunc(l.Records, func(r Record) bool { return r.AppendMs >= ms && !r.Ghost && !r.Deleted })
	if i < 0 {
		return l.End
	}
	return l.Records[i].Offset
}

// At finds the first record with a timestamp at or after ms, as ListOffsets does, and the ghosts before it.
func (l *Log) At(ms int64) (found []Record) {
	for _, r := range l.Records {
		if r.Timestamp >= ms {
			found = append(found, r)
			if !r.Ghost {
				break
			}
		}
	}
	return found
}

// Newest returns the first record with the largest timestamp, and any ghosts whose timestamps are at least as large.
func (l *Log) Newest() (found []Record) {
	largest := int64(math.MinInt64)
	for _, r := range l.WithoutGhosts().Records {
		largest = max(largest, r.Timestamp)
	}
	for _, r := range l.Records {
		if r.Timestamp >= largest && (r.Ghost || !slices.ContainsFunc(found, func(f Record) bool { return !f.Ghost })) {
			found = append(found, r)
		}
	}
	return found
}

// Trim marks records as ghosts.
func (l *Log) Trim(offsets map[int64]bool) {
	for i := range l.Records {
		if r := &l.Records[i]; offsets[r.Offset] {
			r.Ghost, r.Removed = true, true
		}
	}
}

// Allowed is the range of outcomes that a step allows. The zero value allows no change.
type Allowed struct {
	StartMin int64              // the log start must advance at least to here
	StartMax int64              // and may advance up to here
	Start    func(int64) error  // optional extra check of the log start
	MayLack  func(*Record) bool // records that may be gone; nil: none
	MustLack func(*Record) bool // records that must be gone; nil: none
}

// Settle compares the state observed after a step with the log, and adopts it if it is allowed.
func (l *Log) Settle(allowed Allowed, start, end int64, seen []Record) error {
	if end != l.End {
		return fmt.Errorf("log end offset is %d, want %d", end, l.End)
	}
	if lo, hi := max(l.Start, allowed.StartMin), max(l.Start, allowed.StartMin, allowed.StartMax); start < lo ||
		start > hi {
		return fmt.Errorf("log start offset is %d, want %d to %d", start, lo, hi)
	}
	if start > l.Start && allowed.Start != nil {
		if err := allowed.Start(start); err != nil {
			return err
		}
	}
	l.StartAt(start)
	return compareRecords(l.Records, seen, allowed)
}

// compareRecords compares the records seen with those wanted. Wanted records that are allowed to be missing become
// ghosts.
func compareRecords(want, seen []Record, allowed Allowed) error {
	for i := range want {
		r := &want[i]
		switch {
		case len(seen) > 0 && seen[0].Offset < r.Offset:
			return fmt.Errorf("unexpected record:\n  %v", &seen[0])
		case len(seen) > 0 && seen[0].Offset == r.Offset:
			if err := r.same(&seen[0]); err != nil {
				return err
			}
			if allowed.MustLack != nil && allowed.MustLack(r) {
				return fmt.Errorf("a record should be compacted:\n  %v", r)
			}
			seen = seen[1:]
		case r.Ghost || allowed.MayLack != nil && allowed.MayLack(r):
			r.Ghost = true
		default:
			return fmt.Errorf("a record is missing:\n  %v", r)
		}
	}
	if len(seen) > 0 {
		return fmt.Errorf("%d unexpected records, the first is\n  %v", len(seen), &seen[0])
	}
	return nil
}

// same returns an error if a consumer could see a difference between r and seen.
func (r *Record) same(seen *Record) error {
	equal := r.Offset == seen.Offset && r.Timestamp == seen.Timestamp && sameBytes(r.Key, seen.Key) &&
		sameBytes(r.Value, seen.Value) &&
		slices.EqualFunc(r.Headers, seen.Headers, func(a, b Header) bool {
			return a.Key == b.Key && sameBytes(a.Value, b.Value)
		})
	if !equal {
		return fmt.Errorf("a record differs: it is\n  %v\nwant\n  %v", seen, r)
	}
	if r.EpochPlusOne == 0 {
		r.EpochPlusOne = seen.EpochPlusOne
	}
	if r.EpochPlusOne != seen.EpochPlusOne && seen.EpochPlusOne != 0 {
		return fmt.Errorf("a record is in leader epoch %d, it was in %d:\n  %v",
			seen.EpochPlusOne-1, r.EpochPlusOne-1, r)
	}
	return nil
}

// sameBytes compares bytes, distinguishing null from empty.
func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

func (r *Record) String() string {
	text := fmt.Sprintf("offset %d, timestamp %d, key %s, value %s, headers",
		r.Offset, r.Timestamp, brief(r.Key), brief(r.Value))
	for _, h := range r.Headers {
		text += fmt.Sprintf(" %s=%s", h.Key, brief(h.Value))
	}
	if r.AppendMs > 0 {
		text += fmt.Sprintf(", appended at %d", r.AppendMs)
	}
	return text
}

// brief shows the start of long fields.
func brief(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case len(b) > 40:
		return fmt.Sprintf("%q... (%d bytes)", b[:40], len(b))
	}
	return fmt.Sprintf("%q", b)
}
