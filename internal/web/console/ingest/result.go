package ingest

import (
	"fmt"
	"time"
)

// Result says where the events of a request are stored.
type Result struct {
	Records   int    `json:"records"`
	Offsets   []Run  `json:"offsets" doc:"The places of all records, in the order of the body."`
	Timestamp int64  `json:"timestamp,omitempty" doc:"Of every record, in Unix milliseconds. Absent if the topic uses LogAppendTime."`
	Warning   string `json:"warning,omitempty"`
}

// Run is a sequence of records that are adjacent both in the body and in a partition.
type Run struct {
	Record    int   `json:"record" doc:"The first record's number in the body, from 1."`
	Count     int   `json:"count"`
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset" doc:"Of the first record."`
}

// Span is a sequence of records that are adjacent in the body.
type Span struct {
	Record int `json:"record" doc:"The first record's number in the body, from 1."`
	Count  int `json:"count"`
}

// Progress says what became of the records of a request that failed. Those in neither list were not stored.
type Progress struct {
	Written []Run  `json:"written" doc:"The records that are stored."`
	InDoubt []Span `json:"in_doubt" doc:"The records that were sent, but neither acknowledged nor refused. They may be stored."`
}

// Incomplete is the error of a request that failed after its body was accepted.
type Incomplete struct {
	Cause error
	Progress

	records, written, inDoubt int
}

func (e *Incomplete) Error() string { return e.Cause.Error() + "; " + e.Summary() }

func (e *Incomplete) Unwrap() error { return e.Cause }

// Summary puts the progress into words.
func (e *Incomplete) Summary() string {
	if e.written+e.inDoubt == 0 {
		return "no record was written"
	}
	return fmt.Sprintf("records written: %d, in doubt: %d, not written: %d",
		e.written, e.inDoubt, e.records-e.written-e.inDoubt)
}

// Reason says what a client should do about a Refusal.
type Reason int

// The reasons.
const (
	Invalid  Reason = iota // correct the request
	TooLarge               // send less at a time
	Busy                   // send the same request later
	TimedOut               // send the body faster
)

// Refusal is the error of a request of which nothing was sent.
type Refusal struct {
	Reason     Reason
	RetryAfter time.Duration // only if Busy
	message    string
}

func (e *Refusal) Error() string { return e.message + "; no record was written" }

func refuse(reason Reason, format string, args ...any) *Refusal {
	return &Refusal{Reason: reason, message: fmt.Sprintf(format, args...)}
}
