// Package retryorder keeps the records of a producer without idempotence in order when the broker refuses a batch.
//
// Such a producer has more batches under way, which would be appended before the retry of the refused one. They have
// no sequence numbers, so this package numbers the refused records itself, recognises them by a hash when they return,
// and refuses every batch that would overtake one. Records are hashed only after a refusal. See
// docs/adr/produce-order.md.
package retryorder

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// recordBytes is about the memory that one remembered record takes.
const recordBytes = 40

// Guard holds what the connections of a broker share. It is safe for concurrent use.
type Guard struct {
	limits batch.Limits
	seed   maphash.Seed
	room   atomic.Int64 // for further records

	decoding sync.Mutex // bounds the memory for decompressed records to that of one batch
}

// NewGuard returns a guard that uses about maxBytes to remember records.
func NewGuard(maxBytes int, limits batch.Limits) *Guard {
	limits.AnyTimestamp = true
	g := &Guard{limits: limits, seed: maphash.MakeSeed()}
	g.room.Store(int64(maxBytes / recordBytes))
	return g
}

// reserve takes room for records, and reports whether there was enough.
func (g *Guard) reserve(records int) bool {
	left := g.room.Add(-int64(records))
	if left < 0 {
		g.release(records)
	}
	return left >= 0
}

func (g *Guard) release(records int) { g.room.Add(int64(records)) }

// recordID is the same for a record and its retry, even if the client has put the retry into a different batch.
type recordID struct {
	content   uint32 // a hash of key, value and headers
	timestamp uint32 // the low bits
}

// identify returns the ids of a batch's records. An invalid batch has none.
func (g *Guard) identify(raw original) []recordID {
	g.decoding.Lock()
	defer g.decoding.Unlock()

	b, err := batch.Convert(raw.bytes(), g.limits)
	if err != nil {
		return nil
	}
	defer b.Release()

	ids := make([]recordID, 0, b.Count)
	var r record.Record
	for cursor := b.Cursor(); cursor.Next(&r); {
		parts := [...]uint64{
			maphash.Bytes(g.seed, r.Key), maphash.Bytes(g.seed, r.Value), maphash.Bytes(g.seed, r.Headers),
		}
		ids = append(ids, recordID{uint32(maphash.Comparable(g.seed, parts)), uint32(r.Timestamp)})
	}
	return ids
}

// original is a batch as its producer sent it. It has its own copy of the header, which the log changes in place.
type original struct {
	header [batch.HeaderSize]byte
	shared []byte
}

func newOriginal(raw []byte) original {
	o := original{shared: raw}
	copy(o.header[:], raw)
	return o
}

// bytes returns a copy of the batch.
func (o *original) bytes() []byte {
	raw := make([]byte, len(o.shared))
	n := copy(raw, o.header[:])
	copy(raw[n:], o.shared[n:])
	return raw
}
