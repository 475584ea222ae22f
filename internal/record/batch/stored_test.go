package batch

import (
	"bytes"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
)

// FuzzStoredBatch checks that whatever opens can be filtered into a batch with the same offsets and the chosen records.
func FuzzStoredBatch(f *testing.F) {
	for codec := None; codec <= Zstd; codec++ {
		var b Builder
		b.Reset(nil, BuildOptions{Codec: codec})
		for _, offset := range []int64{10, 11, 15, 16} {
			b.Put(&record.Record{Offset: offset, Timestamp: offset, Value: []byte("value")})
		}
		raw := b.Finish()
		if _, err := Open(raw); err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if raw = bytes.Clone(raw); len(raw) >= HeaderSize {
			sealCRC(raw)
		}
		before, damaged := Verify(raw)
		b, err := Open(raw)
		if err != nil || damaged != nil {
			return
		}
		var want, got []int64
		filtered, _ := b.Filter(func(r *record.Record) bool {
			if r.Offset%2 == 1 {
				want = append(want, r.Offset, r.Timestamp)
			}
			return r.Offset%2 == 1
		})
		if filtered == nil {
			return
		}
		after, damaged := Verify(filtered)
		if b, err = Open(filtered); err != nil || damaged != nil {
			t.Fatal(err, damaged)
		}
		for c, r := b.Cursor(), (record.Record{}); c.Next(&r); {
			got = append(got, r.Offset, r.Timestamp)
		}
		if !slices.Equal(got, want) || after.LastOffset != before.LastOffset || after.MaxTimestamp != b.MaxTimestamp {
			t.Errorf("records %v, want %v; header %+v, before %+v", got, want, after, before)
		}
	})
}
