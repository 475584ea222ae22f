package mirror

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// batchOf returns a compressed batch with records at the given offsets, in a transaction unless producer is 0.
func batchOf(producer int64, offsets ...int64) []byte {
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{
		Codec: batch.Gzip, Level: 1, Txn: record.Txn{ProducerID: producer, Transactional: producer != 0},
	})
	for _, offset := range offsets {
		b.Put(&record.Record{Offset: offset, Timestamp: 1000 + offset, Key: []byte("k"), Value: []byte("value")})
	}
	return b.Finish()
}

func markerOf(producer, offset int64, commit bool) []byte {
	return batch.AppendMarker(nil, record.Control{ProducerID: producer, Commit: commit}, offset, 0, 0)
}

// cleaned removes records from a batch as Kafka's cleaner does, which keeps the batch's offsets.
func cleaned(t *testing.T, raw []byte, keep ...int64) []byte {
	b, err := batch.Open(raw)
	if err != nil {
		t.Fatal(err)
	}
	raw, _ = b.Filter(func(r *record.Record) bool { return slices.Contains(keep, r.Offset) })
	return raw
}

// oldMessage returns a message of magic 0 or 1.
func oldMessage(magic int8, offset int64) []byte {
	raw := (&kmsg.MessageV0{Offset: offset, Value: []byte("value")}).AppendTo(nil)
	if magic == 1 {
		raw = (&kmsg.MessageV1{Offset: offset, Magic: 1, Timestamp: 1000 + offset, Value: []byte("value")}).AppendTo(nil)
	}
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[12:], crc32.ChecksumIEEE(raw[16:]))
	return raw
}

// accepted returns the records of batches, which the target must accept.
func accepted(t *testing.T, batches []byte) (records []record.Record) {
	for h, more := batch.Peek(batches); more; h, more = batch.Peek(batches) {
		b, err := batch.ParseCopied(bytes.Clone(batches[:h.Size]), batch.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		for c, r := b.Cursor(), (record.Record{}); c.Next(&r); {
			records = append(records, r)
		}
		batches = batches[h.Size:]
	}
	return records
}

func TestOnlyCommittedRecordsAreCopiedAndWholeBatchesStayCompressed(t *testing.T) {
	whole, last := batchOf(7, 12, 13), batchOf(0, 30, 31)
	resp := &kmsg.FetchResponseTopicPartition{
		RecordBatches: slices.Concat(batchOf(0, 3, 4, 5), batchOf(7, 6, 7), batchOf(8, 8), markerOf(7, 9, false),
			markerOf(8, 10, true), whole, markerOf(7, 14, true), cleaned(t, batchOf(0, 20, 21, 22, 23, 24), 21, 23), last,
			batchOf(8, 32), markerOf(8, 33, false), batchOf(0, 34)[:40]),
		AbortedTransactions: []kmsg.FetchResponseTopicPartitionAbortedTransaction{
			{ProducerID: 8, FirstOffset: 32}, {ProducerID: 7, FirstOffset: 6},
		},
	}
	p := newPartition(&topic{}, 0, nil)
	p.sent, p.next = 2, 4
	c, err := (&lane{Move: &Move{}}).prepare(t.Context(), p, resp)
	if err != nil {
		t.Fatal(err)
	}
	var offsets []int64
	for _, r := range accepted(t, c.batches) {
		if offsets = append(offsets, r.Offset); r.Timestamp != 1000+r.Offset {
			t.Errorf("offset %d has timestamp %d", r.Offset, r.Timestamp)
		}
	}
	if want := []int64{4, 5, 8, 12, 13, 21, 23, 30, 31}; !slices.Equal(offsets, want) || c.records != 9 {
		t.Errorf("%d records at offsets %v, want %v", c.records, offsets, want)
	}
	if c.From != 2 || c.To != 34 {
		t.Errorf("the chunk covers %v, want 2 to 34", c.Range)
	}
	if !bytes.Contains(c.batches, whole) || !bytes.HasSuffix(c.batches, last) {
		t.Error("a batch without gaps was rebuilt")
	}
}

func TestMessagesOfOldFormatsAreConverted(t *testing.T) {
	data := slices.Concat(oldMessage(0, 4), oldMessage(0, 5), oldMessage(1, 8), batchOf(0, 9))
	batches, next, err := committed(&kmsg.FetchResponseTopicPartition{RecordBatches: data}, 5)
	got := accepted(t, batches)
	if err != nil || next != 9 || len(got) != 2 || got[0].Offset != 5 || got[0].Timestamp != -1 || got[1].Offset != 8 ||
		got[1].Timestamp != 1008 || string(got[1].Value) != "value" {
		t.Errorf("records %+v, next offset %d, error %v", got, next, err)
	}
}

func TestRebuiltBatchesJoinNoneOfTheSources(t *testing.T) {
	whole := slices.Concat(batchOf(0, 0, 1), batchOf(0, 2), batchOf(0, 3, 4))
	var nanoseconds []byte
	for offset := range int64(2) {
		var b batch.Builder
		b.Reset(nanoseconds, batch.BuildOptions{})
		b.Put(&record.Record{Offset: offset, Timestamp: 1.7e18})
		nanoseconds = b.Finish()
	}
	for name, c := range map[string]struct {
		source []byte
		setUp  func(*partition)
		want   string
	}{
		"gaps":         {slices.Concat(batchOf(0, 0, 2), batchOf(0, 3, 5)), func(*partition) {}, "0-2 3-5 "},
		"old messages": {slices.Concat(oldMessage(0, 0), oldMessage(1, 1), oldMessage(1, 2)), func(*partition) {}, "0-0 1-1 2-2 "},
		"split":        {whole, func(p *partition) { p.split = true }, "0-1 2-2 3-4 "},
		"repaired":     {nanoseconds, func(p *partition) { p.repairing = true }, "0-0 1-1 "},
		"skipped": {slices.Concat(batchOf(0, 0, 1), batchOf(0, 2, 3)), func(p *partition) {
			p.skips = skips{{First: 1, Last: 2}}
		}, "0-0 3-3 "},
		"restored tombstones": {slices.Concat(batchOf(0, 2, 3), batchOf(0, 4), markerOf(7, 6, true)), func(p *partition) {
			p.deletions.restored = []record.Record{{Offset: 0}, {Offset: 1}, {Offset: 3}, {Offset: 5}}
		}, "0-0 1-1 2-3 4-4 5-5 "},
	} {
		p := newPartition(&topic{}, 0, nil)
		p.sent, p.next = 0, 0
		c.setUp(p)
		l := &lane{Move: &Move{notices: newNotices(nil)}}
		chunk, err := l.prepare(t.Context(), p, &kmsg.FetchResponseTopicPartition{RecordBatches: c.source})
		got := ""
		for h := range eachBatch(chunk.batches) {
			got += fmt.Sprintf("%d-%d ", h.BaseOffset, h.LastOffset)
		}
		if err != nil || got != c.want {
			t.Errorf("%s: batches %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func FuzzResponse(f *testing.F) {
	f.Add(slices.Concat(batchOf(7, 1, 5), markerOf(7, 6, false), batchOf(0, 7, 8)), int64(2))
	f.Add(slices.Concat(oldMessage(0, 4), oldMessage(1, 8)), int64(0))
	f.Fuzz(func(t *testing.T, data []byte, from int64) {
		p := newPartition(&topic{}, 0, nil)
		p.sent, p.next = from, from
		p.repairing = from%2 == 0
		resp := &kmsg.FetchResponseTopicPartition{RecordBatches: bytes.Clone(data)}
		lastGapEnd(resp, from)
		c, err := (&lane{Move: &Move{notices: newNotices(nil)}}).prepare(t.Context(), p, resp)
		if err == nil && c.To < c.From {
			t.Errorf("the position went back from %d to %d", c.From, c.To)
		}
		if b, err := batch.ParseCopied(bytes.Clone(data), batch.Limits{}); err == nil {
			if _, err := open(b.Raw); err != nil {
				t.Errorf("an accepted batch cannot be read: %v", err)
			}
		}
	})
}

func TestPatternsIncludeAndExclude(t *testing.T) {
	ps := Patterns{"shop.*", "!shop.tmp-?", "audit", "_*"}
	for name, want := range map[string]bool{
		"shop.orders": true, "shop.tmp-1": false, "shopXorders": false, "audit": true, "audit2": false,
		"_schemas": true, "__consumer_offsets": false,
	} {
		if got := ps.match(name); got != want {
			t.Errorf("%s: %t, want %t", name, got, want)
		}
	}
}

func TestPatternsSelectSubjectsOfAnyName(t *testing.T) {
	for _, c := range []struct {
		patterns Patterns
		subject  string
		want     bool
	}{
		{nil, "__any", true},
		{Patterns{"!tmp*"}, "shop-value", true},
		{Patterns{"!tmp*"}, "tmp/a.proto", false},
		{Patterns{"shop*"}, "audit-value", false},
		{Patterns{"!list[0]"}, "list[0]", false},
		{Patterns{"list[0]"}, "list[0]", true},
	} {
		if got := c.patterns.matchSubject(c.subject); got != c.want {
			t.Errorf("%q on %s: %t", c.patterns, c.subject, got)
		}
	}
}
