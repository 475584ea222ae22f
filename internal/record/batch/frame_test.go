package batch

import (
	"testing"

	"github.com/korvet-io/korvet/internal/record"
)

func TestUnvalidatedHeadersAreReadOnlyAsFarAsTheyGo(t *testing.T) {
	var b Builder
	b.Reset(nil, BuildOptions{Codec: Gzip, Txn: record.Txn{ProducerID: 77, ProducerEpoch: 3, Transactional: true}})
	b.Put(&record.Record{Value: make([]byte, 1000)})
	raw := b.Finish()
	for n := range len(raw) + 1 {
		prefix, whole := raw[:n], n == len(raw)
		if IsSingle(prefix) != whole || (FrameSize(prefix) > 0) != whole || BeginsWithOldMessage(prefix) {
			t.Errorf("%d of %d bytes: single %v, size %d", n, len(raw), IsSingle(prefix), FrameSize(prefix))
		}
		if got := IsCompressed(prefix); got != (n >= 23) {
			t.Errorf("%d bytes: compressed %v", n, got)
		}
		id, epoch, ok := PeekTransaction(prefix)
		if ok != (n >= HeaderSize) || ok && (id != 77 || epoch != 3) {
			t.Errorf("%d bytes: producer %d, epoch %d, %v", n, id, epoch, ok)
		}
	}
	if two := append(raw[:len(raw):len(raw)], raw...); IsSingle(two) || FrameSize(two) != len(raw) {
		t.Errorf("two batches: single %v, size %d", IsSingle(two), FrameSize(two))
	}
	raw[atMagic] = 1
	if _, _, ok := PeekTransaction(raw); ok || IsSingle(raw) || !BeginsWithOldMessage(raw) {
		t.Error("a message of magic 1 was taken for a batch")
	}
}
