// Package l0ref encodes the references that the shared layout stores in Redis, and names the L0 objects they point to.
package l0ref

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// Ref locates one record batch in an L0 object.
type Ref struct {
	Object       Object
	Position     int64  // of the batch in the object, in bytes
	Length       int64  // of the batch, in bytes
	Count        int32  // offsets from the first record to the last; only a mirror's batch has fewer records
	MaxTimestamp int64  // largest record timestamp, in ms
	CRC          uint32 // Checksum of the batch as the object holds it
	// LogAppendTime means that the timestamp of every record is the append time of the entry.
	LogAppendTime bool
}

// ErrInvalid reports a reference that is damaged or has an unknown version.
var ErrInvalid = errors.New("invalid L0 reference")

// The first byte holds the version in its low four bits and flags in the others.
const (
	version        = 1
	appendTimeFlag = 0x10
	fixedSize      = 1 + 4 + 8 + 4 // version, epoch, object id, CRC

	// MaxSize is the size of the longest encoded reference, in bytes.
	MaxSize = fixedSize + 4*binary.MaxVarintLen32 + binary.MaxVarintLen64
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of all bytes of a batch.
func Checksum(batch []byte) uint32 { return crc32.Checksum(batch, castagnoli) }

// End returns the position after the batch.
func (r Ref) End() int64 { return r.Position + r.Length }

// Append appends the encoded reference to dst. It takes about 30 bytes.
func (r Ref) Append(dst []byte) []byte {
	first := byte(version)
	if r.LogAppendTime {
		first |= appendTimeFlag
	}
	dst = append(dst, first)
	dst = binary.BigEndian.AppendUint32(dst, uint32(r.Object.UploadEpoch))
	dst = binary.BigEndian.AppendUint64(dst, r.Object.ID)
	dst = binary.BigEndian.AppendUint32(dst, r.CRC)
	for _, n := range [...]int64{r.Object.Size, r.Position, r.Length, int64(r.Count)} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	// Timestamps are usually close to the deadline. An overflow here is undone by the one in Parse.
	return binary.AppendVarint(dst, r.MaxTimestamp-int64(r.Object.UploadEpoch.Deadline()))
}

// Parse decodes a reference. Its errors wrap ErrInvalid.
func Parse(b []byte) (Ref, error) {
	if len(b) > 0 && b[0]&^appendTimeFlag != version {
		return Ref{}, fmt.Errorf("%w: unknown version %d", ErrInvalid, b[0]&^appendTimeFlag)
	}
	if len(b) < fixedSize {
		return Ref{}, fmt.Errorf("%w: only %d bytes", ErrInvalid, len(b))
	}
	r := Ref{
		LogAppendTime: b[0]&appendTimeFlag != 0,
		Object:        Object{UploadEpoch: UploadEpoch(binary.BigEndian.Uint32(b[1:])), ID: binary.BigEndian.Uint64(b[5:])},
		CRC:           binary.BigEndian.Uint32(b[13:]),
	}
	b = b[fixedSize:]
	var numbers [4]int64
	for i := range numbers {
		v, n := binary.Uvarint(b)
		if n <= 0 || v > math.MaxInt32 {
			return Ref{}, fmt.Errorf("%w: a size is missing or too large", ErrInvalid)
		}
		numbers[i] = int64(v)
		b = b[n:]
	}
	r.Object.Size = numbers[0]
	r.Position = numbers[1]
	r.Length = numbers[2]
	r.Count = int32(numbers[3])
	delta, n := binary.Varint(b)
	if n <= 0 || n != len(b) {
		return Ref{}, fmt.Errorf("%w: it does not end with a timestamp", ErrInvalid)
	}
	r.MaxTimestamp = delta + int64(r.Object.UploadEpoch.Deadline())
	if r.Count == 0 || r.Length == 0 || r.End() > r.Object.Size {
		return Ref{}, fmt.Errorf("%w: %d records at bytes %d to %d of %d",
			ErrInvalid, r.Count, r.Position, r.End(), r.Object.Size)
	}
	return r, nil
}
