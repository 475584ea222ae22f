package migrate

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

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
