package mirror

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/rebatch"
)

func build(records ...record.Record) []byte {
	var out rebatch.Builder
	for i := range records {
		out.Put(&records[i], batch.None)
	}
	return out.Finish()
}

func at(offsets ...int64) (records []record.Record) {
	for _, offset := range offsets {
		records = append(records, record.Record{Offset: offset, Value: []byte("v")})
	}
	return records
}

// describeAll lists offsets, with a ! for each tombstone.
func describeAll(t *testing.T, batches []byte) string {
	t.Helper()
	var list []string
	err := eachRecord(batches, func(r *record.Record, _ batch.Codec) {
		list = append(list, fmt.Sprint(r.Offset, map[bool]string{true: "!"}[r.Value == nil]))
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(list, " ")
}

func headersOf(pairs ...string) []byte {
	section := binary.AppendVarint(nil, int64(len(pairs)/2))
	for i := 0; i < len(pairs); i += 2 {
		section = record.AppendHeader(section, pairs[i], []byte(pairs[i+1]))
	}
	return section
}

func TestRepairedRecordsAreAcceptedAndKeepTheirOriginals(t *testing.T) {
	const ms = 1_762_671_900_123
	source := []record.Record{
		{Offset: 0, Timestamp: ms, Headers: headersOf("größe", "")},
		{Offset: 1, Timestamp: ms*1e6 + 456_789, Headers: headersOf("trace", "7")},
		{Offset: 2, Timestamp: ms * 1e3},
		{Offset: 3, Timestamp: ms, Headers: headersOf("gr\xf6", "x")},
		{Offset: 4, Timestamp: math.MaxInt64},
	}
	want := []record.Record{
		source[0],
		{Offset: 1, Timestamp: ms, Headers: headersOf("trace", "7", "korvet.original.timestamp", "1762671900123456789")},
		source[2],
		{Offset: 3, Timestamp: ms, Headers: headersOf("gr\ufffd", "x", "korvet.original.header.name", "gr\xf6")},
		{Offset: 4, Timestamp: math.MaxInt64 / 1_000_000, Headers: headersOf("korvet.original.timestamp", "9223372036854775807")},
	}
	var reported []int64
	got, err := repairAll(build(source...), func(offset int64, _ string) { reported = append(reported, offset) })
	if err != nil || string(got) != string(build(want...)) || fmt.Sprint(reported) != "[1 3 4]" {
		t.Fatalf("got %q, reported %v: %v", got, reported, err)
	}
	if _, err := batch.ParseCopied(got, batch.Limits{}); err != nil {
		t.Errorf("the target refuses them: %v", err)
	}
	var c comparison
	for i := range source {
		c.both(&source[i], &want[i])
	}
	c.both(&source[1], &record.Record{Offset: 1, Timestamp: ms, Headers: source[1].Headers})
	if c.wrong != 1 {
		t.Errorf("the verification finds %d differences, want only the last: %s", c.wrong, c.firstProblem)
	}
}

func TestADamagedBatchIsNamedAndCanBeSkipped(t *testing.T) {
	response := func() *kmsg.FetchResponseTopicPartition {
		damaged := build(at(3, 4)...)
		damaged[len(damaged)-1] ^= 1
		return &kmsg.FetchResponseTopicPartition{
			RecordBatches: append(append(build(at(0, 1, 2)...), damaged...), build(at(5)...)...),
		}
	}
	p := newPartition(&topic{name: "t"}, 7, []Skip{{"t", 7, 1, 1}, {"t", 7, 3, 3}, {"t", 7, 4, 4}, {"t", 0, 0, 9}})
	_, err := repairAll(response().RecordBatches, nil)
	if advice := fmt.Sprint(p.withSkipAdvice(err)); !stopsTopic(err) || !strings.Contains(advice, "--skip-records t:7:3-4") {
		t.Errorf("got %s", advice)
	}
	batches, next, err := p.skips.committed(response(), 0)
	if err != nil || next != 6 || describeAll(t, batches) != "0 2 5" {
		t.Errorf("got %s up to %d: %v", describeAll(t, batches), next, err)
	}
}

func TestRestoredTombstonesFillOnlyGaps(t *testing.T) {
	d := deletions{}
	for _, offset := range []int64{1, 3, 4, 8, 9} {
		d.restored = append(d.restored, record.Record{Offset: offset, Key: []byte("k")})
	}
	batches, end, err := d.restore(build(at(1, 2, 4, 6)...), 2, 9)
	if got := describeAll(t, batches); err != nil || end != 9 || got != "2 3! 4 6 8!" {
		t.Errorf("got %s up to %d: %v", got, end, err)
	}
	d.restored[1].Key = make([]byte, 2*minFetchBytes)
	batches, end, err = d.restore(build(at(2, 4, 6)...), 2, 9)
	if got := describeAll(t, batches); err != nil || end != 4 || got != "2 3!" {
		t.Errorf("with a large key: got %s up to %d: %v", got, end, err)
	}
}

func FuzzParseSkip(f *testing.F) {
	f.Add("shop.orders-v2:3:10-19")
	f.Add("t:0:5")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseSkip(text)
		if err != nil {
			return
		}
		if again, err := ParseSkip(s.String()); err != nil || again != s || !(skips{s}).cover(s.First, s.Last) {
			t.Errorf("%q is %v, and then %v: %v", text, s, again, err)
		}
	})
}
