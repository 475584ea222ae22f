// Package record holds the plain types that storage and the protocol layer share. It imports no other korvet package.
package record

import (
	"encoding/binary"
	"strconv"
)

// Record is one record of a partition's log. A nil Key or Value is Kafka's null; an empty, non-nil one is empty.
// The slices alias the buffer they were decoded from and are valid until the next record is read from it.
type Record struct {
	Offset    int64
	Timestamp int64 // ms since the epoch; -1 when the producer set none
	Key       []byte
	Value     []byte
	// Headers is the record's header section as record batch v2 encodes it (varint count, then the headers).
	// It is nil when the record has none.
	Headers []byte
	// LogAppendTime is the type of Timestamp: a broker set it, not the producer. It is the append time of the record's
	// entry, unless the record was migrated or stored again.
	LogAppendTime bool
}

// AppendHeader appends one header in the encoding of a record's header section. A nil value is null.
func AppendHeader(dst []byte, key string, value []byte) []byte {
	dst = append(binary.AppendVarint(dst, int64(len(key))), key...)
	if value == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(value))), value...)
}

// AppendTimeHeader is the header that holds a record's append time, as decimal Unix ms.
const AppendTimeHeader = "korvet.log.append.timestamp.ms"

// WithAppendTime appends a header section to dst that holds headers, which may be nil, followed by AppendTimeHeader.
func WithAppendTime(dst, headers []byte, ms int64) []byte {
	count, n := binary.Varint(headers)
	if n <= 0 || count < 0 {
		headers = nil
		count, n = 0, 0
	}
	dst = append(binary.AppendVarint(dst, count+1), headers[n:]...)
	var text [20]byte
	return AppendHeader(dst, AppendTimeHeader, strconv.AppendInt(text[:0], ms, 10))
}

// Cursor walks records in offset order without allocating.
type Cursor interface {
	// Next decodes the next record into r and reports whether there was one.
	Next(r *Record) bool
}

// Sink receives records in offset order, and must copy what it keeps. If Put returns false, the sink is full and did
// not accept r.
type Sink interface {
	Put(r *Record) bool
}

// MaxBytes bounds a record, and a batch as it is sent. Every reader must take this size whatever the settings are, because
// those may have been lowered since the record was acknowledged.
const MaxBytes = 200 << 20
