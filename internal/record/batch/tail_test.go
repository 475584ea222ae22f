package batch

import (
	"fmt"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
)

func TestTailKeepsEverythingButTheEarlierRecords(t *testing.T) {
	offsets := []int64{40, 41, 45, 46, 50}
	stamps := []int64{900, 700, -1, 800, 5}
	txn := record.Txn{ProducerID: 9, ProducerEpoch: 2, Transactional: true}
	for codec := None; codec <= Zstd; codec++ {
		var b Builder
		b.Reset(nil, BuildOptions{LeaderEpoch: 6, Codec: codec, Level: DefaultLevel, Txn: txn})
		var all []string
		for i, offset := range offsets {
			b.Put(&record.Record{Offset: offset, Timestamp: stamps[i], Value: fmt.Append(nil, "v", i)})
			all = append(all, fmt.Sprintf("%d %d v%d", offset, stamps[i], i))
		}
		whole := b.Finish()
		for i, from := range []int64{40, 41, 42, 46, 50, 51} {
			rest, err := AppendTail(nil, whole, from, DefaultLevel)
			if err != nil {
				t.Fatal(err)
			}
			if h, ok := Peek(rest); ok && h.BaseOffset != offsets[i] {
				t.Errorf("%v from %d: begins at %d", codec, from, h.BaseOffset)
			}
			var got []string
			for h, ok := Peek(rest); ok; h, ok = Peek(rest) {
				_, err := Verify(rest[:h.Size])
				if err != nil || h.Codec != codec || h.LeaderEpoch != 6 || TxnOf(rest) != txn {
					t.Fatalf("%v from %d: %+v, %v", codec, from, h, err)
				}
				opened, _ := Open(rest)
				for c, r := opened.Cursor(), (record.Record{}); c.Next(&r); {
					got = append(got, fmt.Sprintf("%d %d %s", r.Offset, r.Timestamp, r.Value))
				}
				rest = rest[h.Size:]
			}
			if !slices.Equal(got, all[i:]) {
				t.Errorf("%v from %d: %q, want %q", codec, from, got, all[i:])
			}
		}
	}
}
