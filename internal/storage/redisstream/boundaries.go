package redisstream

import (
	"cmp"
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Boundaries holds the log start, the local start, the first dirty offset and the tiered end. It is cheaper to read
// than a PartitionStatus.
type Boundaries struct {
	LogStart   int64
	LocalStart int64 // not below LogStart
	TieredEnd  int64
	FirstDirty int64
	MaxClean   TimestampOffset // largest timestamp below FirstDirty
	LastPassMs uint64          // when the latest compaction pass ended
	// Token is the current fence's token. Open is the number of the open segment, and OpenEntries its length.
	Token             string
	Open, OpenEntries int64
	Assigned          Assignment
}

// ReadBoundaries reads a partition's boundaries. The offsets are zero if the keys belong to another topic id.
func (s *Store) ReadBoundaries(ctx context.Context, keys Keys, topicID string) (Boundaries, error) {
	var v [boundariesCommands]resp.Value
	if err := s.ReadAll(ctx, boundariesQuery(keys), v[:]); err != nil {
		return Boundaries{}, fmt.Errorf("read log start: %w", err)
	}
	return parseBoundaries(v[:], topicID)
}

// ReadBoundaries is like Store.ReadBoundaries on the caller's connection. done is called exactly once.
func ReadBoundaries(c redisio.Conn, keys Keys, topicID string, done func(Boundaries, error)) {
	redisio.SendPipeline(c, boundariesQuery(keys), boundariesCommands, func(v []resp.Value, err error) {
		if err != nil {
			done(Boundaries{}, fmt.Errorf("read log start: %w", err))
			return
		}
		done(parseBoundaries(v, topicID))
	})
}

const boundariesCommands = 3

func boundariesQuery(keys Keys) []byte {
	request := resp.AppendCommand(nil, "HMGET", keys.Segments,
		"topic", "start", cleanField, tieredField, localField, "open")
	request = resp.AppendCommand(request, "HMGET", keys.Leader, "token", assignedField)
	return resp.AppendCommand(request, "XLEN", keys.Stream)
}

func parseBoundaries(v []resp.Value, topicID string) (Boundaries, error) {
	if err := cmp.Or(v[0].Err(), v[1].Err(), v[2].Err()); err != nil {
		return Boundaries{}, fmt.Errorf("read log start: %w", err)
	}
	if len(v[1].Elems) != 2 {
		return Boundaries{}, fmt.Errorf("read log start: %w", resp.ErrProtocol)
	}

	s, err := parseBoundaryOffsets(v[0], topicID)
	s.Token = v[1].Elems[0].Str
	s.Assigned = parseAssignment(v[1].Elems[1].Str).of(topicID)
	s.OpenEntries = v[2].Int
	return s, err
}

func parseBoundaryOffsets(v resp.Value, topicID string) (Boundaries, error) {
	if len(v.Elems) != 6 {
		return Boundaries{}, fmt.Errorf("read log start: %w", resp.ErrProtocol)
	}
	if v.Elems[0].Str != topicID {
		return Boundaries{}, nil
	}
	var p redisio.NumberParser
	var c CompactionState
	c.parseField(cleanField, v.Elems[2])
	s := Boundaries{FirstDirty: c.FirstDirty, MaxClean: c.MaxClean, LastPassMs: c.LastPassMs}
	for i, to := range map[int]*int64{1: &s.LogStart, 3: &s.TieredEnd, 4: &s.LocalStart, 5: &s.Open} {
		if !v.Elems[i].Null {
			*to = int64(p.Uint(v.Elems[i]))
		}
	}
	s.LocalStart = max(s.LocalStart, s.LogStart)
	return s, p.Err
}
