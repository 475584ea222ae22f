// Package mirrorwire defines korvet's extension of the Produce request, with which records are appended to a mirror
// topic at their own offsets. See docs/adr/mirror-topics.md.
package mirrorwire

import (
	"encoding/binary"
	"fmt"
)

// Tag is the tagged field of a Produce request's partition that holds a Range. Kafka's own tags count from 0.
const Tag = 19_001

// maxOffset leaves room for the records that follow, so that no offset can overflow.
const maxOffset = 1 << 62

// Range is the offsets [From, To) that a partition's records cover. They are appended only if the log ends at From,
// and it then ends at To. The records are any number of batches in offset order. Offsets without a record stay empty.
type Range struct{ From, To int64 }

// Encode returns the value of the tagged field.
func (r Range) Encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(r.From)), uint64(r.To))
}

// Decode reverses Encode. ok is false unless the value is a range with at least one offset.
func Decode(value []byte) (r Range, ok bool) {
	if len(value) != 16 {
		return r, false
	}
	r = Range{From: int64(binary.BigEndian.Uint64(value)), To: int64(binary.BigEndian.Uint64(value[8:]))}
	return r, 0 <= r.From && r.From < r.To && r.To <= maxOffset
}

const batchPrefix = "the batch at offsets %d to %d: "

// BatchError says which batch of a range an error is about.
func BatchError(first, last int64, cause error) error {
	return fmt.Errorf(batchPrefix+"%w", first, last, cause)
}

// BatchOf returns the offsets in the message of a BatchError.
func BatchOf(message string) (first, last int64, ok bool) {
	_, err := fmt.Sscanf(message, batchPrefix, &first, &last)
	return first, last, err == nil
}
