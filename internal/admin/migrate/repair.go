package migrate

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// Kafka stores two things that no table can hold, so that korvet refuses them. Such a record is copied with a
// substitute, and gets a header with the original.
const (
	originalTimestampHeader = "korvet.original.timestamp"
	originalNameHeader      = "korvet.original.header.name"
)

// The changes that Repair makes.
const (
	TimestampRepair = "the timestamp is too large for milliseconds, and is read as nanoseconds, with the original in " +
		"the header " + originalTimestampHeader
	NameRepair = "a header's name is not UTF-8, and gets U+FFFD for the invalid bytes, with the original in the " +
		"header " + originalNameHeader
)

// Repair changes a record so that korvet accepts it, and returns the changes. The result depends on nothing else, so
// that a verification can repeat it.
func Repair(r *kgo.Record) (changes []string) {
	for i, h := range r.Headers {
		if !utf8.ValidString(h.Key) {
			r.Headers[i].Key = strings.ToValidUTF8(h.Key, "\ufffd")
			r.Headers = append(slices.Clip(r.Headers), kgo.RecordHeader{Key: originalNameHeader, Value: []byte(h.Key)})
			changes = []string{NameRepair}
		}
	}
	if ms := r.Timestamp.UnixMilli(); ms < batch.MinTableTimestamp || ms > batch.MaxTableTimestamp {
		original := kgo.RecordHeader{Key: originalTimestampHeader, Value: strconv.AppendInt(nil, ms, 10)}
		r.Headers = append(slices.Clip(r.Headers), original)
		r.Timestamp = time.UnixMilli(ms / 1e6)
		changes = append(changes, TimestampRepair)
	}
	return changes
}

// lastKgoTimestamp is in the year 2262. kgo converts timestamps to nanoseconds, in which later ones overflow.
const lastKgoTimestamp = 1<<63/1_000_000 - 1

// restoreTimestamps corrects the timestamps of records that kgo has decoded from batches.
func restoreTimestamps(records []*kgo.Record, batches []byte) error {
	for h, more := batch.Peek(batches); more; h, more = batch.Peek(batches) {
		raw := batches[:h.Size]
		batches = batches[h.Size:]
		if h.MaxTimestamp <= lastKgoTimestamp {
			continue
		}
		if _, err := batch.Verify(raw); err != nil { // it is empty, or a message of an old format
			continue
		}
		opened, err := batch.OpenForeign(raw)
		if err != nil {
			return err
		}
		for c, stored := opened.Cursor(), (record.Record{}); c.Next(&stored); {
			for len(records) > 0 && records[0].Offset < stored.Offset {
				records = records[1:]
			}
			if len(records) > 0 && records[0].Offset == stored.Offset {
				records[0].Timestamp = time.UnixMilli(stored.Timestamp)
			}
		}
		opened.Release()
	}
	return nil
}
