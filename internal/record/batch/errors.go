package batch

import (
	"errors"
	"fmt"
)

// Every error that rejects a producer's bytes wraps one of these.
var (
	// ErrCorrupt means that the batch was damaged in transit. The producer may retry.
	ErrCorrupt = errors.New("corrupt batch")
	// ErrInvalidRecord means that the producer built the batch incorrectly. Retrying will not help.
	ErrInvalidRecord = errors.New("invalid record")
	// ErrUnsupportedCompression means that the codec is unknown, or not allowed in this format.
	ErrUnsupportedCompression = errors.New("unsupported compression type")
	// ErrInvalidTimestamp means that a timestamp is outside the range of a table's timestamp column.
	ErrInvalidTimestamp = errors.New("invalid timestamp")
	// ErrTooLarge means that the batch exceeds Limits.
	ErrTooLarge = errors.New("batch too large")
	// ErrTooManyRecords is the case of ErrTooLarge in which the batch exceeds Limits.MaxRecords.
	ErrTooManyRecords = fmt.Errorf("%w", ErrTooLarge)
)

// RecordError rejects a batch because of specific records (KIP-467).
type RecordError struct {
	Kind    error   // ErrInvalidRecord or ErrInvalidTimestamp
	Indexes []int32 // batch indexes of the rejected records; ascending and never empty
	Reason  string
}

func (e *RecordError) Error() string {
	if len(e.Indexes) == 1 {
		return fmt.Sprintf("%v: record %d: %s", e.Kind, e.Indexes[0], e.Reason)
	}
	return fmt.Sprintf("%v: %d records, the first is %d: %s", e.Kind, len(e.Indexes), e.Indexes[0], e.Reason)
}

// Unwrap makes errors.Is see the kind.
func (e *RecordError) Unwrap() error { return e.Kind }

func refuse(kind error, format string, args ...any) error {
	return fmt.Errorf("%w: %s", kind, fmt.Sprintf(format, args...))
}

func invalidRecord(index int32, reason string) error {
	return &RecordError{Kind: ErrInvalidRecord, Indexes: []int32{index}, Reason: reason}
}
