package kafkaadmin

import "encoding/binary"

// Batches and the messages of Kafka before 0.11 both begin with an offset, a length, four bytes and the magic number.
const (
	atLength = 8
	atMagic  = 16
)

// FrameSize returns the size of the batch or message that data begins with, or 0 if that is not whole.
func FrameSize(data []byte) int {
	if len(data) <= atMagic {
		return 0
	}
	size := int64(binary.BigEndian.Uint32(data[atLength:])) + atLength + 4
	if size <= atMagic || size > int64(len(data)) {
		return 0
	}
	return int(size)
}

// BeginsWithOldMessage reports whether data begins with a whole message of magic 0 or 1.
func BeginsWithOldMessage(data []byte) bool { return FrameSize(data) > 0 && data[atMagic] < 2 }
