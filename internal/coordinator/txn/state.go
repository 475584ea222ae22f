// Package txn is the state machine of one transactional id (KIP-98, KIP-360 and KIP-890). It does no I/O and reads no clock.
//
// The caller applies a request to a copy of the state. If Revision has changed, it stores the copy before it responds or
// writes markers, also when the request returned an error. Otherwise it confirms that its state is still the stored one.
package txn

import "math"

// Phase is the stage of an id's latest transaction, by Kafka's name.
type Phase string

// The phases. In the Prepare phases the outcome is decided and markers are being written.
const (
	Empty          Phase = "Empty"
	Ongoing        Phase = "Ongoing"
	PrepareCommit  Phase = "PrepareCommit"
	PrepareAbort   Phase = "PrepareAbort"
	CompleteCommit Phase = "CompleteCommit"
	CompleteAbort  Phase = "CompleteAbort"
)

// Producer identifies one incarnation of a transactional producer.
type Producer struct {
	ID    int64 `json:"id"`
	Epoch int16 `json:"epoch"`
}

// NoProducer is what a client sends when it has no identity yet.
func NoProducer() Producer { return Producer{ID: -1, Epoch: -1} }

// maxEpoch is the highest epoch that a client gets. The one above is reserved for the markers that fence it.
const maxEpoch = math.MaxInt16 - 1

// Marker ends a transaction in a partition or group.
type Marker struct {
	Producer Producer `json:"producer"`
	Serial   int64    `json:"serial"`
	Commit   bool     `json:"commit"`
}

// State is everything known about a transactional id. The zero value is an unknown id. Changing a copy through its methods
// leaves the original intact.
type State struct {
	Revision int64    `json:"revision"`
	Phase    Phase    `json:"phase"`
	Producer Producer `json:"producer"`
	// Previous may repeat the request that replaced it with Producer, until the next transaction begins.
	Previous  Producer `json:"previous"`
	TimeoutMs int32    `json:"timeout"`
	StartMs   int64    `json:"started"` // -1 in Empty
	UpdatedMs int64    `json:"updated"`
	// Serial numbers the latest transaction. Participants use it to recognize late batches and repeated markers. It follows the
	// clock, so that it keeps growing even if the store loses a write.
	Serial       int64        `json:"serial"`
	Participants Participants `json:"participants,omitzero"`
	Marker       Marker       `json:"marker,omitzero"` // in the Prepare phases
	// Reused records that the id has had a second producer or a second transaction.
	Reused bool `json:"reused,omitzero"`

	// The remaining fields deal with a Redis that loses writes. See timeline.go.
	Timeline string `json:"timeline,omitzero"`
	// MustAbort means that the timeline has changed since the producer last aborted or was initialized.
	MustAbort bool `json:"must_abort,omitzero"`
	// Outdated means that the timeline has changed since the epoch was raised. The producer may have a later epoch, and
	// later sequences than its partitions know.
	Outdated bool `json:"outdated,omitzero"`
	// Answered means that the producer knows the outcome of the latest transaction.
	Answered bool `json:"answered,omitzero"`
}

// SingleUse reports whether the id has had only one producer and at most one transaction. There is then no earlier
// producer that its state keeps fenced. The epoch covers states of versions that did not record Reused.
func (s *State) SingleUse() bool { return s.Exists() && !s.Reused && s.Producer.Epoch <= 1 }

// Exists reports whether the id has been initialized.
func (s *State) Exists() bool { return s.Phase != "" }

// Decided reports whether Marker has yet to reach all Participants.
func (s *State) Decided() bool { return s.Phase == PrepareCommit || s.Phase == PrepareAbort }

func (s *State) committed() bool { return s.Phase == PrepareCommit || s.Phase == CompleteCommit }

// Open reports whether a transaction has begun and is not complete.
func (s *State) Open() bool { return s.Phase == Ongoing || s.Decided() }

// DueMs is when an open transaction needs a coordinator even without a request: at its timeout, or at once if it is decided.
func (s *State) DueMs() int64 {
	if s.Decided() {
		return 0
	}
	return s.StartMs + int64(s.TimeoutMs)
}

// Error is an error kind. It is a string so that brokers can send it to each other.
type Error string

func (e Error) Error() string { return string(e) }

// The error kinds. After the first three the client retries, and the request may or may not have taken effect.
const (
	ErrConcurrent      Error = "the previous transaction is still being completed"
	ErrNotCoordinator  Error = "another broker coordinates this transactional id"
	ErrUnavailable     Error = "the transaction coordinator is not available"
	ErrUnknownProducer Error = "the producer id does not belong to this transactional id"
	ErrFenced          Error = "the transaction timed out, or a newer producer has taken over the transactional id"
	ErrInvalidState    Error = "the transaction is in no state for this request"
	ErrNotAdded        Error = "the partition or group is not part of an ongoing transaction"
	ErrInterrupted     Error = "the transaction must abort, because Redis may have lost part of it"
	ErrNotFound        Error = "unknown transactional id"
	ErrInvalidID       Error = "a transactional id must have 1 to 2048 bytes"
	ErrInvalidTimeout  Error = "the transaction timeout must be between 1 ms and transaction.max.timeout.ms"
	ErrTooLarge        Error = "a transaction can span at most 10000 partitions and 32 groups"
	ErrTooManyIDs      Error = "the limit korvet.broker.max-transactional-ids is reached"
	ErrTooManyOpen     Error = "the limit korvet.broker.max-open-transactions is reached"
)

// The limits that ErrInvalidID and ErrTooLarge name.
const (
	maxIDBytes    = 2048
	maxPartitions = 10_000
	maxGroups     = 32
)

// CheckID returns ErrInvalidID unless id can be a transactional id.
func CheckID(id string) error {
	if id == "" || len(id) > maxIDBytes {
		return ErrInvalidID
	}
	return nil
}
