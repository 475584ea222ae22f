// Package occupancy finds the topics that use a Redis primary's memory, and what keeps each from releasing it. Its
// report is the source for holding topics back, and for the log, /readyz, korvet doctor and the console.
package occupancy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// Pin is what keeps a topic's records in Redis.
type Pin string

// The values are part of the console's API.
const (
	Transaction Pin = "transaction" // an open one, which copying and compaction cannot pass
	Store       Pin = "store"       // copying fails
	NoTier      Pin = "no_tier"
	Compaction  Pin = "compaction"
	Retention   Pin = "retention"
	Copy        Pin = "copy" // nothing is known to be wrong
)

// explanations name no topic, id or address.
var explanations = map[Pin]struct{ cause, fix string }{
	Transaction: {"an open transaction", "end the transaction, or wait for its timeout"},
	Store:       {"a failing object store", "restore the object store"},
	NoTier:      {"no tier", "enable copying to the remote tier or set retention.bytes, or trim or delete the topic"},
	Compaction:  {"awaiting compaction", "raise maxmemory if the latest record of every key does not fit"},
	Retention:   {"retention", "lower retention.bytes or local retention"},
	Copy:        {"awaiting its copy to the remote tier", "check that a storage worker runs and keeps up"},
}

// Fix is what an operator can do about a pin.
func (p Pin) Fix() string { return explanations[p].fix }

const (
	// Reports name up to namedTopics topics, each with at least a namedPart of the memory in use.
	namedTopics = 5
	namedPart   = 100
	// otherPart is the part of the memory in use from which keys that are not records are worth naming.
	otherPart = 5
	// maxQuoted bounds, in characters, text from clients and stores.
	maxQuoted = 200
)

// Report describes one primary.
type Report struct {
	pressure.Usage
	Topics []Topic // all that have keys on it, largest first
}

// Topic is the part of a topic that is on one primary.
type Topic struct {
	Name  string
	Bytes int64
	Pin   Pin
	// TransactionalID, Age and Timeout describe the oldest transaction if Pin is Transaction.
	TransactionalID string
	Age, Timeout    time.Duration
	// Error is why copying fails if Pin is Store. It has no secrets.
	Error string

	division pressure.Topic // see Source.divide
}

// Cause describes the pin, with those of its details that are set. Text from clients and stores is quoted.
func (t Topic) Cause() string {
	cause := explanations[t.Pin].cause
	switch {
	case t.TransactionalID != "":
		return fmt.Sprintf("%s (transactional id %.*q, open for %v, timeout %v)",
			cause, maxQuoted, t.TransactionalID, t.Age.Round(time.Second), t.Timeout)
	case t.Error != "":
		return fmt.Sprintf("%s (%q)", cause, t.Error)
	}
	return cause
}

func (t Topic) String() string {
	return fmt.Sprintf("topic %s holds %s: %s", t.Name, humanize.IBytes(uint64(t.Bytes)), t.Cause())
}

// Largest returns the few topics that are worth naming.
func (r *Report) Largest() []Topic {
	n := 0
	for n < min(len(r.Topics), namedTopics) && r.Topics[n].Bytes >= r.Used/namedPart {
		n++
	}
	return r.Topics[:n]
}

// Other describes the memory that is not records, or is empty if that is little.
func (r *Report) Other() string {
	other := r.Used
	for _, t := range r.Topics {
		other -= t.Bytes
	}
	if other <= r.Used/otherPart {
		return ""
	}
	return humanize.IBytes(uint64(other)) + " is not records: other applications' keys, korvet's state or buffers"
}

// Summary describes the largest topics in one line.
func (r *Report) Summary() string { return r.summarize(Topic.String) }

// AnonymousSummary is Summary without names, ids and errors, for callers who have not logged in.
func (r *Report) AnonymousSummary() string {
	return r.summarize(func(t Topic) string {
		return fmt.Sprintf("a topic holds %s: %s", humanize.IBytes(uint64(t.Bytes)), explanations[t.Pin].cause)
	})
}

func (r *Report) summarize(describe func(Topic) string) string {
	var parts []string
	for _, t := range r.Largest() {
		parts = append(parts, describe(t))
	}
	if len(parts) == 0 && len(r.Topics) > 0 {
		parts = append(parts, fmt.Sprintf("none of the %d topics is large", len(r.Topics)))
	}
	return strings.Join(slices.DeleteFunc(append(parts, r.Other()), func(s string) bool { return s == "" }), "; ")
}

// Sizes returns what the throttle needs of the report.
func (r *Report) Sizes() map[string]pressure.Topic {
	sizes := make(map[string]pressure.Topic, len(r.Topics))
	for _, t := range r.Topics {
		size := t.division
		size.Bytes = t.Bytes
		size.Pinned = t.Pin == Transaction || t.Pin == Store
		sizes[t.Name] = size
	}
	return sizes
}
