package redisstream

import (
	"strconv"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Fields of the state hash about transactions.
const (
	// StableField is the first offset of the oldest open transaction, or else the log end. Once a partition has it,
	// every append must write it.
	StableField = "stable"
	// DecidedField is written by a fence that continues a lost log at its table's end. Transactions that began below it
	// have ended.
	DecidedField = "decided"
	// fencedField is written only by fences. It distinguishes the current token's hash from one that a late append has
	// re-created.
	fencedField = "fenced"
)

// appendStateQuery appends the command that atomically reads the log end, the last stable offset and the count of
// entries, and then any further fields.
func appendStateQuery(dst []byte, keys Keys, token string, more ...string) []byte {
	return resp.AppendCommand(dst, append([]string{"HMGET", keys.State(token), "last", StableField, fencedField, entriesField},
		more...)...)
}

// parseState reads the reply to appendStateQuery. last is the id of the last entry, or empty.
func parseState(v resp.Value) (last string, stable int64, known bool) {
	if len(v.Elems) < 3 {
		return "", 0, false
	}
	last = v.Elems[0].Str
	id, err := ParseID(last)
	stable = EndOffset(id.Seq)
	if err == nil && !v.Elems[1].Null {
		stable, err = strconv.ParseInt(v.Elems[1].Str, 10, 64)
	}
	if err != nil || v.Elems[2].Null {
		return last, 0, false
	}
	return last, stable, true
}

// hasStableField reads the reply to appendStateQuery.
func hasStableField(v resp.Value) bool { return len(v.Elems) > 1 && !v.Elems[1].Null }

// LastStable returns the offset below which every transaction has its marker on the primary. If a fence happened while
// the status was being read, known is false and the offset is the log start.
func (ps *PartitionStatus) LastStable() (offset int64, known bool) {
	end := EndOffset(ps.LastSeq)
	if ps.Layout == record.RecordLayout { // transactions need the mark of format 2
		return end, true
	}
	return min(max(ps.stable, ps.LogStart), end), ps.stableKnown
}
