package batch

import (
	"encoding/binary"
	"hash/crc32"
)

// Byte positions of the batch header's fields (https://kafka.apache.org/documentation/#recordbatch).
const (
	atBaseOffset      = 0
	atLength          = 8
	atLeaderEpoch     = 12
	atMagic           = 16
	atCRC             = 17
	atAttributes      = 21 // the CRC covers everything from here on
	atLastOffsetDelta = 23
	atBaseTimestamp   = 27
	atMaxTimestamp    = 35
	atProducerID      = 43
	atProducerEpoch   = 51
	atBaseSequence    = 53
	atCount           = 57

	// HeaderSize is the size of a batch without records, in bytes.
	HeaderSize = 61

	lengthOverhead = atLeaderEpoch // the leading bytes that the length field excludes
	magicV2        = 2
)

// The bits of a batch's attributes.
const (
	codecMask        = 0x07
	appendTimeBit    = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func int16At(b []byte, at int) int16 { return int16(binary.BigEndian.Uint16(b[at:])) }
func int32At(b []byte, at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func int64At(b []byte, at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }

func putInt16(b []byte, at int, v int16) { binary.BigEndian.PutUint16(b[at:], uint16(v)) }
func putInt32(b []byte, at int, v int32) { binary.BigEndian.PutUint32(b[at:], uint32(v)) }
func putInt64(b []byte, at int, v int64) { binary.BigEndian.PutUint64(b[at:], uint64(v)) }

func checksum(raw []byte) uint32 { return crc32.Checksum(raw[atAttributes:], castagnoli) }

func sealCRC(raw []byte) { binary.BigEndian.PutUint32(raw[atCRC:], checksum(raw)) }

// Seal sets the length and the CRC of a batch whose other bytes are final.
func Seal(raw []byte) {
	putInt32(raw, atLength, int32(len(raw)-lengthOverhead))
	sealCRC(raw)
}

// Header holds the fields that Peek reads from a stored batch.
type Header struct {
	BaseOffset   int64
	LastOffset   int64
	Size         int // bytes of the whole batch: the next one starts there
	Count        int32
	MaxTimestamp int64 // ms
	LeaderEpoch  int32
	Codec        Codec
	// LogAppendTime means that MaxTimestamp is the timestamp of every record.
	LogAppendTime bool
}

// Peek reads the header of the batch that b starts with, without validating it, to walk a run of batches that this
// package made or accepted. It reports false when b does not hold a whole batch.
func Peek(b []byte) (Header, bool) {
	if len(b) < HeaderSize {
		return Header{}, false
	}
	size := int(int32At(b, atLength)) + lengthOverhead
	if size < HeaderSize || size > len(b) {
		return Header{}, false
	}
	base, last := Offsets(b)
	return Header{
		BaseOffset:    base,
		LastOffset:    last,
		Size:          size,
		Count:         int32At(b, atCount),
		MaxTimestamp:  int64At(b, atMaxTimestamp),
		LeaderEpoch:   int32At(b, atLeaderEpoch),
		Codec:         Codec(int16At(b, atAttributes) & codecMask),
		LogAppendTime: int16At(b, atAttributes)&appendTimeBit != 0,
	}, true
}

// Offsets returns the first and last offset of a batch, given at least its first HeaderSize bytes.
func Offsets(header []byte) (first, last int64) {
	first = int64At(header, atBaseOffset)
	return first, first + int64(int32At(header, atLastOffsetDelta))
}

// Stamp sets the batch's base offset and leader epoch in Raw. The CRC does not cover these fields.
func (b *Batch) Stamp(baseOffset int64, leaderEpoch int32) { Stamp(b.Raw, baseOffset, leaderEpoch) }

// Stamp is Batch.Stamp for the bytes of a batch.
func Stamp(raw []byte, baseOffset int64, leaderEpoch int32) {
	putInt64(raw, atBaseOffset, baseOffset)
	putInt32(raw, atLeaderEpoch, leaderEpoch)
}

// StampAppendTime makes ms the timestamp of every record (message.timestamp.type=LogAppendTime). It changes Raw in
// place and recomputes the CRC.
func (b *Batch) StampAppendTime(ms int64) {
	b.setAppendTime(ms)
	StampAppendTime(b.Raw, ms)
}

// setAppendTime makes cursors give every record the timestamp ms.
func (b *Batch) setAppendTime(ms int64) {
	b.MinTimestamp, b.MaxTimestamp = ms, ms
	b.appended = true
}

// StampAppendTime is Batch.StampAppendTime for the bytes of a batch.
func StampAppendTime(raw []byte, ms int64) {
	putInt16(raw, atAttributes, int16At(raw, atAttributes)|appendTimeBit)
	putInt64(raw, atMaxTimestamp, ms)
	sealCRC(raw)
}
