package redisstream

import (
	"fmt"
	"math"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// This file holds every decision that this package makes by an entry's kind. Each switch names all kinds, and treats
// any other as an error. docs/internals/architecture.md lists what a new kind needs elsewhere.

// EntryKind is what a stream entry holds. It follows from the entry's fields, never from the topic's settings.
type EntryKind uint8

const (
	// RecordEntry holds one record.
	RecordEntry EntryKind = iota
	// ForeignEntry has none of korvet's fields: another Redis client wrote it.
	ForeignEntry
	// UnsupportedEntry is damaged, or of a newer storage format.
	UnsupportedEntry
	// BatchEntry holds one record batch.
	BatchEntry
	// RefEntry refers to one record batch in an L0 object.
	RefEntry
	// ControlEntry is a transaction marker. It takes one offset and has no record.
	ControlEntry

	// NumEntryKinds is the number of kinds. Tests use it to check that a reader handles every one.
	NumEntryKinds
)

// A RecordEntry has a field for each part of its record. The other kinds have a single field, named after the kind.
const (
	typeField    = "timestamp-type" // follows a timestamp that is logAppendTime, but not this entry's
	txnField     = "txn"            // last field of a transactional record: "<producer id> <epoch>"
	batchField   = "batch"          // a Kafka record batch
	refField     = "ref"            // an encoded l0ref.Ref
	controlField = "control"        // "1 commit|abort <producer id> <epoch> <coordinator epoch>"
)

// logAppendTime is the only value of typeField.
const logAppendTime = "LogAppendTime"

// field parses one field; only is set if the entry has no other. Fields that korvet does not write are ignored.
func (p *entryParser) field(e *Entry, only bool) {
	name, value := p.bulk(), p.bulk()
	if p.stopped() {
		return
	}
	switch string(name) {
	case "value":
		e.Record.Value, e.Kind = value, RecordEntry
	case "key":
		e.Record.Key, e.Kind = value, RecordEntry
	case "headers":
		e.Kind = RecordEntry
		if len(value) > 0 && (len(value) > 1 || value[0] != 0) {
			e.Record.Headers = value
		}
	case "timestamp":
		e.Kind = RecordEntry
		if ts, ok := resp.ParseInt(value); ok {
			e.Record.Timestamp, e.Record.LogAppendTime = ts, false
		}
	case typeField:
		e.Record.LogAppendTime = string(value) == logAppendTime
	case txnField:
		if e.Kind == RecordEntry { // it comes last
			e.decodeTxn(value)
		}
	case batchField:
		if only {
			e.decodeBatch(value)
		}
	case refField:
		if only {
			e.decodeRef(value)
		}
	case controlField:
		if only {
			e.decodeControl(value)
		}
	}
}

// firstOffset returns the first offset of an entry in a generic reply. It reads only a batch's header.
// scripts/first_offset.lua does the same inside Redis.
func firstOffset(id ID, entry resp.Value) int64 {
	e := Entry{FirstOffset: int64(id.Seq), LastOffset: int64(id.Seq)}
	if len(entry.Elems) != 2 || len(entry.Elems[1].Elems) != 2 {
		return e.FirstOffset
	}
	switch field := entry.Elems[1].Elems; field[0].Str {
	case refField:
		e.decodeRef([]byte(field[1].Str))
	case batchField:
		if raw := field[1].Str; len(raw) >= batch.HeaderSize {
			first, last := batch.Offsets([]byte(raw[:batch.HeaderSize]))
			if last == e.LastOffset && 0 <= first && first <= last {
				return first
			}
		}
	}
	return e.FirstOffset
}

// Skipped reports whether a reader that wants offset next skips the entry: it is foreign, or its offset does not rise.
func (e *Entry) Skipped(next int64) bool { return e.Kind == ForeignEntry || e.LastOffset < next }

// Err returns an error that wraps ErrUnsupportedEntry if the entry is damaged or of an unknown kind.
func (e *Entry) Err() error {
	switch e.Kind {
	case RecordEntry, BatchEntry, RefEntry, ControlEntry, ForeignEntry:
		return nil
	case UnsupportedEntry:
		return fmt.Errorf("entry %s: %w: %w", e.ID, ErrUnsupportedEntry, e.damage)
	default:
		return e.KindError()
	}
}

// KindError returns the error for a reader that has no case for the entry's kind. It wraps ErrUnsupportedEntry.
func (e *Entry) KindError() error {
	return fmt.Errorf("entry %s: %w: unexpected entry kind %d", e.ID, ErrUnsupportedEntry, e.Kind)
}

// MaxTimestamp returns the largest timestamp of the entry's records without decoding them. For an unknown kind it
// returns the largest possible value, so that a search reads the entry and fails instead of skipping it.
func (e *Entry) MaxTimestamp() int64 {
	switch e.Kind {
	case RecordEntry, ControlEntry, ForeignEntry, UnsupportedEntry:
		return e.Record.Timestamp
	case BatchEntry:
		h, _ := batch.Peek(e.Batch)
		return h.MaxTimestamp
	case RefEntry:
		if e.Ref.LogAppendTime {
			return e.Record.Timestamp
		}
		return e.Ref.MaxTimestamp
	default:
		return math.MaxInt64
	}
}

// EachRecord passes the entry's records at or after an offset to visit, and reports whether visit accepted them all. A
// record is valid until visit returns. Only the value of a RecordEntry is compressed with the topic's at-rest codec.
// Errors are those of OpenBatch.
func (e *Entry) EachRecord(from int64, visit func(*record.Record) bool) (all bool, err error) {
	switch e.Kind {
	case RecordEntry:
		return e.LastOffset < from || visit(&e.Record), nil
	case ControlEntry:
		return true, nil
	case BatchEntry, RefEntry:
		return e.eachBatchRecord(from, visit)
	case ForeignEntry, UnsupportedEntry:
		fallthrough
	default:
		return false, e.KindError()
	}
}

// OpenBatch decodes a BatchEntry. The error wraps ErrUnresolved for a RefEntry, and otherwise ErrUnsupportedEntry.
func (e *Entry) OpenBatch() (*batch.Batch, error) {
	switch e.Kind {
	case BatchEntry:
		b, err := batch.Open(e.Batch)
		if err != nil {
			return nil, fmt.Errorf("entry %s: %w: %w", e.ID, ErrUnsupportedEntry, err)
		}
		return b, nil
	case RefEntry:
		return nil, fmt.Errorf("entry %s: %w", e.ID, ErrUnresolved)
	case RecordEntry, ControlEntry, ForeignEntry, UnsupportedEntry:
		fallthrough
	default:
		return nil, e.KindError()
	}
}
