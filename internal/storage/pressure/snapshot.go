package pressure

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// Snapshot is one primary's memory at one time: its usage, and the topics that take it. The throttle, overflow, the log,
// /readyz, korvet doctor and the console all work from it. It is not changed once it has been measured.
type Snapshot struct {
	Usage
	Topics []Topic // all that have keys on the primary, largest first
}

// Topic is the part of a topic that is on one primary, whichever brokers lead its partitions.
type Topic struct {
	Name  string
	Bytes int64
	// Copied means that the topic is copied to the remote tier.
	Copied bool
	// Held is the part of Bytes from the start of open transactions on, of which Holder is the oldest.
	Held   int64
	Holder Transaction
	// Movable is the part of Bytes that can leave Redis now, by a copy or by retention.
	Movable int64

	Pin Pin
	// TransactionalID, Age and Timeout describe the oldest transaction if Pin is PinTransaction.
	TransactionalID string
	Age, Timeout    time.Duration
	// Error is why copying fails if Pin is PinStore. It has no secrets.
	Error string
}

// Pin is what keeps a topic's records in Redis.
type Pin string

// The values are part of the console's API.
const (
	PinTransaction Pin = "transaction" // an open one, which copying and compaction cannot pass
	PinStore       Pin = "store"       // copying fails
	PinNoTier      Pin = "no_tier"
	PinCompaction  Pin = "compaction"
	PinRetention   Pin = "retention"
	PinCopy        Pin = "copy" // nothing is known to be wrong
)

// explanations name no topic, id or address.
var explanations = map[Pin]struct{ cause, fix string }{
	PinTransaction: {"an open transaction", "end the transaction, or wait for its timeout"},
	PinStore:       {"a failing object store", "restore the object store"},
	PinNoTier:      {"no tier", "enable copying to the remote tier or set retention.bytes, or trim or delete the topic"},
	PinCompaction:  {"awaiting compaction", "raise maxmemory if the latest record of every key does not fit"},
	PinRetention:   {"retention", "lower retention.bytes or local retention"},
	PinCopy:        {"awaiting its copy to the remote tier", "check that a storage worker runs and keeps up"},
}

// Fix is what an operator can do about a pin.
func (p Pin) Fix() string { return explanations[p].fix }

const (
	// Summaries name up to namedTopics topics, each with at least a namedPart of the memory in use.
	namedTopics = 5
	namedPart   = 100
	// otherPart is the part of the memory in use from which keys that are not records are worth naming.
	otherPart = 5
	// maxQuoted bounds, in characters, text from clients and stores.
	maxQuoted = 200
)

// pinned reports whether something keeps copies from freeing the topic's memory.
func (t Topic) pinned() bool { return t.Pin == PinTransaction || t.Pin == PinStore }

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

// ByName returns the topics by name.
func (s *Snapshot) ByName() map[string]Topic {
	topics := make(map[string]Topic, len(s.Topics))
	for _, t := range s.Topics {
		topics[t.Name] = t
	}
	return topics
}

// Largest returns the few topics that are worth naming.
func (s *Snapshot) Largest() []Topic {
	n := 0
	for n < min(len(s.Topics), namedTopics) && s.Topics[n].Bytes >= s.Used/namedPart {
		n++
	}
	return s.Topics[:n]
}

// Other describes the memory that is not records, or is empty if that is little.
func (s *Snapshot) Other() string {
	other := s.Used
	for _, t := range s.Topics {
		other -= t.Bytes
	}
	if other <= s.Used/otherPart {
		return ""
	}
	return humanize.IBytes(uint64(other)) + " is not records: other applications' keys, korvet's state or buffers"
}

// Summary describes the largest topics in one line.
func (s *Snapshot) Summary() string { return s.summarize(Topic.String) }

// AnonymousSummary is Summary without names, ids and errors, for callers who have not logged in.
func (s *Snapshot) AnonymousSummary() string {
	return s.summarize(func(t Topic) string {
		return fmt.Sprintf("a topic holds %s: %s", humanize.IBytes(uint64(t.Bytes)), explanations[t.Pin].cause)
	})
}

func (s *Snapshot) summarize(describe func(Topic) string) string {
	var parts []string
	for _, t := range s.Largest() {
		parts = append(parts, describe(t))
	}
	if len(parts) == 0 && len(s.Topics) > 0 {
		parts = append(parts, fmt.Sprintf("none of the %d topics is large", len(s.Topics)))
	}
	if other := s.Other(); other != "" {
		parts = append(parts, other)
	}
	return strings.Join(parts, "; ")
}
