package kafkaadmin

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

func TestTimestampsThatOverflowNanosecondsAreDecodedExactly(t *testing.T) {
	old := []int64{1_762_671_900_123_456, batch.MaxTableTimestamp}
	var data []byte
	for offset, ms := range old {
		raw := (&kmsg.MessageV1{Offset: int64(offset), Magic: 1, Timestamp: ms}).AppendTo(nil)
		binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
		binary.BigEndian.PutUint32(raw[12:], crc32.ChecksumIEEE(raw[16:]))
		data = append(data, raw...)
	}
	want := slices.Concat(old, []int64{
		-1, 0, MaxKgoTimestamp, MaxKgoTimestamp + 1, -MaxKgoTimestamp - 1, batch.MinTableTimestamp,
		1_729_000_000_000_000_007, math.MaxInt64,
	})
	for offset := len(old); offset < len(want); offset++ {
		var b batch.Builder
		b.Reset(data, batch.BuildOptions{})
		b.Put(&record.Record{Offset: int64(offset), Timestamp: want[offset]})
		data = b.Finish()
	}
	for from := range want {
		resp := &kmsg.FetchResponseTopicPartition{RecordBatches: data}
		records, _, err := Decode("", resp, int64(from), ReadCommitted, kgo.DefaultDecompressor())
		var got []int64
		for _, r := range records {
			got = append(got, r.Timestamp.UnixMilli())
		}
		if err != nil || !slices.Equal(got, want[from:]) {
			t.Errorf("from offset %d: %v, %v, want %v", from, got, err, want[from:])
		}
	}
}
