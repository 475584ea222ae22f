// Package freshness explains why a topic's table lacks records. It reads only Redis, so the console, korvet tables and
// korvet doctor give the same reason, wherever the storage worker runs and whatever the state of the object store.
package freshness

import (
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Cause is the kind of a Reason.
type Cause string

// The values are part of the console's API and of JSON output.
const (
	Off         Cause = "off"         // the topic's settings turn copying off
	Delayed     Cause = "delayed"     // they postpone it
	Transaction Cause = "transaction" // copying cannot pass an open one
	Failing     Cause = "failing"
	NoWorker    Cause = "no_worker"
	Pending     Cause = "pending" // records are due, and nothing is known to be wrong with the topic
)

// Configured reports whether the topic's settings ask for the table to be behind.
func (c Cause) Configured() bool { return c == Off || c == Delayed }

// maxQuoted bounds a transactional id in a message, in characters.
const maxQuoted = 200

// Reason says why a table is stale. Its text has no ages or counts, so it stays the same while the cause lasts.
type Reason struct {
	Cause   Cause  `json:"cause" doc:"off, delayed, transaction, failing, no_worker or pending."`
	Message string `json:"message"`
	Fix     string `json:"fix"`
}

// facts are what Redis has on a topic, apart from its partitions.
type facts struct {
	config    *topicconfig.Effective
	failure   string // why the last copy failed
	hasWorker bool
	// workerFailure is why the worker keeps failing, at any of its topics. It is empty if the caller may not see it.
	workerFailure string
	// transaction returns the id of the oldest open transaction in a partition, or "" if it is unknown or hidden.
	transaction func(partition int32) string
}

// backlog is the part of a partition that is not in the table.
type backlog struct {
	partition int32
	age       time.Duration // of the oldest record
	nowMs     uint64
	next      *redisstream.Segment // the first sealed segment to copy; nil if all records are in the open one
	stable    int64                // the last stable offset
}

// explain returns nil if the table is up to date, or within its target lag. oldest is the topic's oldest backlog, if it
// has any.
func (f facts) explain(oldest *backlog) *Reason {
	c := f.config
	onSchedule := oldest == nil || oldest.age.Milliseconds() <= c.RemoteTargetLagMs
	switch {
	case !c.RemoteStorage:
		return &Reason{Off, "copying is off: remote.storage.enable is false", "set remote.storage.enable=true"}
	case c.RemoteCopyDisable:
		return &Reason{Off, "copying is off: remote.log.copy.disable is true", "set remote.log.copy.disable=false"}
	case !f.hasWorker && (oldest != nil || f.failure != ""):
		return &Reason{NoWorker, "no storage worker is running for the topic",
			"start a broker with korvet.storage.worker.enabled=true, or 'korvet worker'"}
	case f.failure != "":
		return &Reason{Failing, "copying fails: " + f.failure,
			"remove the cause of this error; the worker keeps trying, and the records stay in Redis"}
	case onSchedule:
		return nil
	}
	return f.explainBacklog(oldest)
}

// explainBacklog follows the rules by which the storage worker plans a copy.
func (f facts) explainBacklog(b *backlog) *Reason {
	c := f.config
	switch {
	case b.next == nil && c.RemoteTargetLagMs < 0:
		return &Reason{Delayed, "copying is delayed until segment.ms or segment.bytes seals the open segment",
			"set remote.storage.iceberg.target.lag.ms to the lag that you can accept"}
	case b.next == nil: // the worker should have sealed it
	case !b.next.HasReferences() && postponed(c.RemoteCopyLagMs, b):
		return &Reason{Delayed, "copying is delayed by remote.copy.lag.ms and remote.copy.lag.bytes",
			"set remote.copy.lag.ms=0 to copy segments as soon as they are sealed"}
	case b.next.Last >= b.stable:
		message := fmt.Sprintf("copying is held by an open transaction at offset %d of partition %d",
			b.stable, b.partition)
		if id := f.transaction(b.partition); id != "" {
			message += fmt.Sprintf(" (transactional id %.*q)", maxQuoted, id)
		}
		return &Reason{Transaction, message, "end the transaction, or wait for its timeout"}
	}
	message := "records are due and wait for the storage worker"
	if f.workerFailure != "" {
		message += ", which reports: " + f.workerFailure
	}
	return &Reason{Pending, message, "if this lasts, add workers or raise their threads and upload rate"}
}

// postponed reports whether remote.copy.lag.ms keeps the next segment from being copied.
func postponed(lagMs int64, b *backlog) bool {
	if lagMs < 0 {
		return true
	}
	return lagMs > 0 && b.nowMs < b.next.LastMs+uint64(lagMs)
}
