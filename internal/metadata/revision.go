package metadata

import (
	"crypto/rand"
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The revision of a hash that is backed up is "<time>:<writer>.<tick>,<writer>.<tick>,...". The list is a version vector:
// it has the last write of each of the latest writers, newest first. A writer's ticks rise in its own memory, so they do
// not repeat when Redis goes back in time. The time is in Unix µs. Revisions that 0.4.0 stored have no list.

// maxRevisionWriters bounds the list. revision.lua has the same number.
const maxRevisionWriters = 50

// revisionLua precedes the scripts that turn a stamp into a revision.
//
//go:embed scripts/revision.lua
var revisionLua string

// Reviser stamps the writes of one writer. It is safe for concurrent use.
type Reviser struct {
	id      string
	started time.Time // for its monotonic clock
}

// NewReviser returns a writer with a random id.
func NewReviser() Reviser { return Reviser{id: rand.Text()[:8], started: time.Now()} }

// Stamp returns a revision that lists only the write that is made now.
func (r Reviser) Stamp() string {
	return fmt.Sprintf("%d:%s.%d", time.Now().UnixMicro(), r.id, time.Since(r.started).Microseconds())
}

// RevisionFollows reports whether the hash with one revision is known to have been written after the hash with another.
// It is false both ways if each has a write that the other's writers never saw.
func RevisionFollows(revision, other string) bool {
	later, earlier := parseRevision(revision), parseRevision(other)
	tick, listed := later.ticks[earlier.writer]
	switch {
	case revision == other:
		return false
	case listed:
		return tick >= earlier.ticks[earlier.writer]
	}

	// Only the times are left if a list is missing, or so many writers have followed that one may have left it.
	incomplete := later.writer == "" || earlier.writer == "" || len(later.ticks) >= maxRevisionWriters
	return incomplete && later.micros > earlier.micros
}

type parsedRevision struct {
	micros int64            // 0 before version 0.4.0, and for a hash that was never written
	writer string           // of the last write; empty without a list
	ticks  map[string]int64 // by writer
}

func parseRevision(text string) parsedRevision {
	prefix, list, timed := strings.Cut(text, ":")
	micros, err := strconv.ParseInt(prefix, 10, 64)
	if !timed || err != nil {
		return parsedRevision{}
	}

	r := parsedRevision{micros: micros, ticks: map[string]int64{}}
	for write := range strings.SplitSeq(list, ",") {
		writer, number, _ := strings.Cut(write, ".")
		tick, err := strconv.ParseInt(number, 10, 64)
		if writer == "" || err != nil {
			break
		}
		if r.writer == "" {
			r.writer = writer
		}
		r.ticks[writer] = tick
	}
	return r
}
