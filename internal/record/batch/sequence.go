package batch

// Sequence is the place of a batch among those that an idempotent producer sends to one partition.
type Sequence struct {
	ProducerID int64
	Epoch      int16
	First      int32 // the sequence number of its first record
}

// PeekSequence returns the place of the batch that raw begins with. ok is false unless that has a producer id.
func PeekSequence(raw []byte) (s Sequence, ok bool) {
	if !HasProducer(raw) {
		return Sequence{}, false
	}
	return Sequence{int64At(raw, atProducerID), int16At(raw, atProducerEpoch), int32At(raw, atBaseSequence)}, true
}

// SetSequence gives a whole batch its place, and updates its checksum.
func SetSequence(raw []byte, s Sequence) {
	putInt64(raw, atProducerID, s.ProducerID)
	putInt16(raw, atProducerEpoch, s.Epoch)
	putInt32(raw, atBaseSequence, s.First)
	sealCRC(raw)
}

// SequenceAfter reports whether the sequence number a comes after b. Sequence numbers wrap at 2^31.
func SequenceAfter(a, b int32) bool { return a != b && uint32(a-b)&0x7fffffff < 1<<30 }
