// Package checker verifies, from the observations of producers and consumers, that a log kept its guarantees while the
// broker, Redis or the network were failing.
//
// It does not depend on a Kafka client. Its input is plain data: each producer's history, each live consumer's view and
// a final read of every partition.
package checker

// ID identifies a record uniquely. It is embedded in the record itself.
type ID struct {
	Producer int32
	Seq      int64 // rises with every record a producer sends, over all partitions
}

// Outcome is the result that a producer received for a record.
type Outcome uint8

// Outcomes. A record is also Unknown if its producer stopped before receiving a response.
const (
	Unknown Outcome = iota // it may be in the log, several times for a plain producer
	Acked                  // it has to be in the log at its Offset
)

// NoOffset is the offset of a record whose acknowledgement named none. librdkafka reports that for a batch of which it
// learns only from the success of the next one.
const NoOffset = -1

// Sent is one record of a producer's history.
type Sent struct {
	Partition int32
	Seq       int64
	Key       string // only on a compacted topic
	Digest    uint64 // of key, value, headers and timestamp
	Outcome   Outcome
	Offset    int64 // as acknowledged, or NoOffset; only with Acked
}

// Producer is the history of one producer, in the order in which it sent.
type Producer struct {
	ID         int32
	Idempotent bool // otherwise at-least-once ("plain")
	Sent       []Sent
}

// Entry is one record as it was read.
type Entry struct {
	Offset int64
	ID     ID // Producer is negative if the record has no ID or fails its checksum
	Digest uint64
}

// View holds the records that one consumer read from one partition during the faults, in the order read.
type View struct {
	Consumer  string
	Partition int32
	Start     int64 // the offset it began at
	Complete  bool  // it was given the time to reach the end of the log
	Entries   []Entry
}

// Run is the complete history of a test.
type Run struct {
	Producers []Producer
	Views     []View
	Final     map[int32][]Entry // each partition from offset 0 to its end, read after the load stopped
}
