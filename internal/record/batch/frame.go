package batch

// This file reads headers of bytes that nothing has validated yet: a producer's request, or another broker's response.
// Batches and the messages of Kafka before 0.11 both begin with an offset, a length, four bytes and the magic number.

// FrameSize returns the size of the batch or message that data begins with, or 0 if that is not whole.
func FrameSize(data []byte) int {
	if len(data) <= atMagic {
		return 0
	}
	size := int64(int32At(data, atLength)) + lengthOverhead
	if size <= atMagic || size > int64(len(data)) {
		return 0
	}
	return int(size)
}

// BeginsWithOldMessage reports whether data begins with a whole message of magic 0 or 1.
func BeginsWithOldMessage(data []byte) bool { return FrameSize(data) > 0 && data[atMagic] < magicV2 }

// IsSingle reports whether raw has magic 2, and exactly the size that its length field declares.
func IsSingle(raw []byte) bool {
	return len(raw) > atMagic && raw[atMagic] == magicV2 && FrameSize(raw) == len(raw)
}

// HasProducer reports whether raw begins with the header of a batch of magic 2 that has a producer id.
func HasProducer(raw []byte) bool {
	return len(raw) >= HeaderSize && raw[atMagic] == magicV2 && int64At(raw, atProducerID) >= 0
}

// IsCompressed reports whether the attributes of a batch of magic 2 name a codec. It is false if raw ends before them.
func IsCompressed(raw []byte) bool {
	return len(raw) >= atLastOffsetDelta && int16At(raw, atAttributes)&codecMask != 0
}

// PeekTransaction returns the producer of the batch that raw begins with. ok is false unless that is transactional.
func PeekTransaction(raw []byte) (producerID int64, producerEpoch int16, ok bool) {
	if len(raw) < HeaderSize || raw[atMagic] != magicV2 {
		return 0, 0, false
	}
	txn := TxnOf(raw)
	return txn.ProducerID, txn.ProducerEpoch, txn.Transactional
}
