package redisstream

import (
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// entriesField is the field of the state hash that holds an appendMark's token, entries and batch. It names the token
// because a fence passes the hash on to the next leader, which may be of a release that does not write the field.
const entriesField = "entries"

// appendMark is how far a leader has got, according to the state hash.
type appendMark struct {
	token string // the current one
	last  ID     // of the last entry if appended is set, and otherwise perhaps the floor of a fence
	// appended means that the fields below were written under the current token.
	appended bool
	entries  int64 // see markWriter
	batch    int64 // first offset of the last batch; -1 if the log ends with a marker
}

// parseAppendMark reads the reply to appendStateQuery. The mark is zero if the state hash has no last id.
func parseAppendMark(state resp.Value, token string) appendMark {
	if len(state.Elems) < 4 {
		return appendMark{}
	}
	last, err := ParseID(state.Elems[0].Str)
	if err != nil {
		return appendMark{}
	}
	mark := appendMark{token: token, last: last}

	if words := strings.Fields(state.Elems[3].Str); len(words) == 3 {
		var badEntries, badBatch error
		mark.entries, badEntries = strconv.ParseInt(words[1], 10, 64)
		mark.batch, badBatch = strconv.ParseInt(words[2], 10, 64)
		mark.appended = words[0] == token && badEntries == nil && badBatch == nil
	}
	return mark
}

// markWriter counts the entries that an appender sends. The count begins at a hash of the first token, so that the
// difference between two appenders' counts is not taken for a number of entries. It includes appends that Redis refuses,
// which only makes a reader of the status ask XINFO once more.
type markWriter struct {
	entries int64
	text    []byte
}

// add counts an append's entries, and returns the value of entriesField, which is valid until the next call.
func (w *markWriter) add(a *Append, entries int) []byte {
	if w.entries == 0 {
		w.entries = int64(crc32.ChecksumIEEE([]byte(a.Token))) << 24
	}
	w.entries += int64(entries)

	batch := int64(-1)
	if n := len(a.Sources); n > 0 && a.Sources[n-1].Marker == nil {
		last := &a.Sources[n-1]
		batch = EndOffset(a.Last().Seq) - last.offsets() + last.Gap
	}

	w.text = append(w.text[:0], a.Token...)
	w.text = strconv.AppendInt(append(w.text, ' '), w.entries, 10)
	w.text = strconv.AppendInt(append(w.text, ' '), batch, 10)
	return w.text
}

// LargeRecordFollows reports that the open segment's entries are large, and that a committed record at or after an
// offset is known without reading them. That is so if the log ends with a batch below the last stable offset: a
// transaction's batch would be followed by its marker.
func (ps *PartitionStatus) LargeRecordFollows(offset int64) bool {
	stable, known := ps.LastStable()
	endsWithBatch := ps.mark.appended && ps.mark.last == ps.Last
	isWhole := ps.mark.batch >= max(ps.LogStart, ps.Compaction.FirstDirty)
	return ps.large && endsWithBatch && isWhole && known && stable > int64(ps.Last.Seq) && offset <= ps.mark.batch
}
