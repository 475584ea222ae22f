package redisstream

import (
	"context"
	"errors"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// ErrFenced means that a worker with a newer lease has changed the partition. This worker must stop.
var ErrFenced = errors.New("fenced by a newer storage worker")

// Claim accompanies every change that the storage worker makes. It holds the topic id that the change is meant for, and
// the fence number of the worker's lease.
type Claim struct {
	TopicID string
	Fence   int64
}

// CurrentClaim returns the claim of the last worker that changed a partition. With it, a command can make a change
// without fencing that worker.
func (s *Store) CurrentClaim(ctx context.Context, keys Keys, topicID string) (Claim, error) {
	var reply [1]resp.Value
	if err := s.ReadAll(ctx, resp.AppendCommand(nil, "HGET", keys.Segments, "fence"), reply[:]); err != nil {
		return Claim{}, err
	}
	if err := reply[0].Err(); err != nil || reply[0].Str == "" {
		return Claim{TopicID: topicID}, err
	}

	fence, err := strconv.ParseInt(reply[0].Str, 10, 64)
	return Claim{TopicID: topicID, Fence: fence}, err
}

// NewGuardedScript returns a script for RunGuarded. It starts with scripts/guard.lua, which checks the Claim and takes
// the first three keys and the first two arguments.
func NewGuardedScript(lua string) redisio.Script { return redisio.NewScript(guardLua + lua) }

// RunGuarded runs a script of the storage worker, and returns the first word of its reply and the rest. It returns
// ErrDeleted if the topic was deleted or re-created, and ErrFenced if a newer worker has changed the partition.
//
// A script that needs two transactions replies AGAIN after the first, and is then called again.
func (s *Store) RunGuarded(
	ctx context.Context, sc redisio.Script, keys Keys, c Claim, more, args []string,
) (word string, rest []resp.Value, err error) {
	k := append([]string{keys.Leader, keys.Segments, keys.Times(-1)}, more...)
	a := append([]string{c.TopicID, strconv.FormatInt(c.Fence, 10)}, args...)
	v, err := s.RunScript(ctx, sc, k, a)
	if err != nil {
		return "", nil, redisio.WrapError("change partition", err)
	}
	if len(v.Elems) == 0 {
		return "", nil, redisio.WrapError("change partition", nil)
	}
	word = v.Elems[0].Str
	switch word {
	case "AGAIN":
		return s.RunGuarded(ctx, sc, keys, c, more, args)
	case "OTHER":
		return word, nil, ErrDeleted
	case "FENCED":
		return word, nil, ErrFenced
	}
	return word, v.Elems[1:], nil
}

// runOffsetScript runs a guarded script that updates an offset and returns its new value.
func (s *Store) runOffsetScript(
	ctx context.Context, sc redisio.Script, keys Keys, c Claim, more, args []string,
) (int64, error) {
	word, rest, err := s.RunGuarded(ctx, sc, keys, c, more, args)
	if err != nil {
		return 0, err
	}
	if word == "AHEAD" {
		return 0, ErrRemoteAhead
	}
	if len(rest) != 1 {
		return 0, redisio.WrapError("change partition", nil)
	}
	var p redisio.NumberParser
	got := p.Uint(rest[0])
	return int64(got), p.Err
}
