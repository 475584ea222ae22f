// Package historywire defines korvet's extension of DescribeConfigs, with which a client learns how much history a
// topic's table has. See docs/adr/deleted-records.md.
package historywire

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
)

// Name is a read-only topic setting whose value is a Value in JSON. A broker describes it only if it is asked for by
// name, and only for a topic that keeps history. Other brokers ignore names that they do not know.
const Name = "korvet.table.history"

// Value is the value of the setting Name.
type Value struct {
	History
	// Follows is set if a retention.ms that is set on the topic also applies to the history.
	Follows bool `json:"follows,omitempty"`
}

// History describes a table's rows below the log start.
type History struct {
	Rows     int64 `json:"rows" doc:"Estimated within a data file that also has other rows."`
	Bytes    int64 `json:"bytes"`
	OldestMs int64 `json:"oldest,omitempty" doc:"About when the oldest row was appended, in Unix milliseconds."`
	Unknown  bool  `json:"unknown,omitempty" doc:"The table cannot be read, so the other fields are 0."`
}

// Empty reports whether the table is known to have no history.
func (h History) Empty() bool { return h.Rows == 0 && !h.Unknown }

// Add adds the history of another part of the table.
func (h *History) Add(other History) {
	h.Rows += other.Rows
	h.Bytes += other.Bytes
	if other.OldestMs > 0 && (h.OldestMs == 0 || other.OldestMs < h.OldestMs) {
		h.OldestMs = other.OldestMs
	}
}

// String describes the amount, as in "about 1,200 rows (34 KiB, since 2026-01-31)".
func (h History) String() string {
	if h.Unknown {
		return "an unknown number of rows"
	}

	details := humanize.IBytes(uint64(h.Bytes))
	if h.OldestMs > 0 {
		details += ", since " + time.UnixMilli(h.OldestMs).UTC().Format(time.DateOnly)
	}
	return fmt.Sprintf("about %s rows (%s)", humanize.Comma(h.Rows), details)
}
