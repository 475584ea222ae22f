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

// sealMessage fills in the length and the checksum of a message of magic 0 or 1.
func sealMessage(raw []byte) []byte {
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[12:], crc32.ChecksumIEEE(raw[16:]))
	return raw
}

func TestAMessageOfMagic0HasNoTimestamp(t *testing.T) {
	resp := &kmsg.FetchResponseTopicPartition{RecordBatches: sealMessage(new(kmsg.MessageV0).AppendTo(nil))}

	records, _, err := Decode("", resp, 0, ReadCommitted, kgo.DefaultDecompressor())

	if err != nil || len(records) != 1 {
		t.Fatalf("%d records, %v", len(records), err)
	}
	if got := records[0].Timestamp.UnixMilli(); got != -1 {
		t.Errorf("timestamp %d, want -1", got)
	}
}

func TestTimestampsThatOverflowNanosecondsAreDecodedExactly(t *testing.T) {
	old := []int64{1_762_671_900_123_456, batch.MaxTableTimestamp}
	var data []byte
	for offset, ms := range old {
		raw := (&kmsg.MessageV1{Offset: int64(offset), Magic: 1, Timestamp: ms}).AppendTo(nil)
		data = append(data, sealMessage(raw)...)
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
