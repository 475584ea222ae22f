package redisstream

import (
	"hash/fnv"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// releasedField is the field of the state hash in which a leader that releases its lease leaves the ServerMark of its
// token. Fences keep the field, and replicas copy it, but it then no longer matches.
const releasedField = "released"

// ServerMark is a short hash of a name and a server, for state that is valid only on the server that it was written to.
func ServerMark(name string, server redisio.Identity) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name + " " + server.RunID + " " + server.ReplID)) // cannot fail
	return strconv.FormatUint(h.Sum64(), 36)
}

// leaderState is what ReadStatus learns about the last leader.
type leaderState struct {
	released, sizes string
	last            string // id of its last entry
}

// parseLeaderState reads the reply to appendStateQuery with the further fields releasedField and SizesField.
func parseLeaderState(v resp.Value) *leaderState {
	if len(v.Elems) != 6 {
		return nil
	}
	e := v.Elems
	return &leaderState{last: e[0].Str, released: e[4].Str, sizes: e[5].Str}
}

// Released reports that the last leader released the partition on this server, and that the stream still ends where it
// did. No append can land before the next fence, and no record has been lost. It needs a status from ReadStatus.
func (ps *PartitionStatus) Released(server redisio.Identity) bool {
	l := ps.leader
	if l == nil || l.released != ServerMark(ps.token, server) {
		return false
	}
	last, err := ParseID(l.last)
	return err == nil && ps.Exists && last.Seq == ps.lastGenerated.Seq && last.Seq == ps.LastSeq
}

// Unchanged reports whether a released partition still has this status, given boundaries that were read later.
func (ps *PartitionStatus) Unchanged(b Boundaries) bool {
	return b.Token == ps.token && b.OpenEntries == ps.Length && b.LogStart == ps.LogStart &&
		b.LocalStart == ps.LocalStart && b.TieredEnd == ps.TieredEnd && b.FirstDirty == ps.Compaction.FirstDirty
}

// SameBoundaries is Unchanged for another status of the released partition.
func (ps *PartitionStatus) SameBoundaries(other *PartitionStatus) bool {
	return ps.Unchanged(Boundaries{
		Token: other.token, OpenEntries: other.Length, LogStart: other.LogStart, LocalStart: other.LocalStart,
		TieredEnd: other.TieredEnd, FirstDirty: other.Compaction.FirstDirty,
	})
}

// Seed fills the cache from a released partition's status that is up to date, which spares the first read a load.
func (c *SizeCache) Seed(status *PartitionStatus) {
	c.store(knownSizes{
		token: status.token, profile: parseSizeProfile(status.leader.sizes), loaded: time.Now(),
		compacted: len(status.Compaction.Densities) > 0 || status.Compaction.FirstDirty > 0,
	})
}

// Start returns the offset of the oldest entry in Redis, and an id below that entry's. The id is zero without entries.
func (ps *PartitionStatus) Start() (offset int64, before ID) {
	offset, ms := ps.FirstOffset, ps.First.Ms
	if len(ps.Segments) > 0 {
		offset, ms = ps.Segments[0].Base, ps.Segments[0].FirstMs
	}
	if ms == 0 {
		return 0, ID{}
	}
	return offset, ID{Ms: ms - 1, Seq: BeforeFirst}
}
