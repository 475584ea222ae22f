package redisstream

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// GroupsLua has Lua functions for guarded scripts that replace a stream and keep its native consumer groups.
//
//go:embed scripts/groups.lua
var GroupsLua string

//go:embed scripts/merge.lua
var mergeLua string

var mergeScript = NewRestructuringScript(estimateLua + mergeLua)

// Bounds of one step of a merge: a few milliseconds of Redis's time.
const (
	mergeSegments = 64
	mergeEntries  = 512
	mergeBytes    = 256 << 10
)

// MergeSegments makes one step of merging consecutive copied segments into the last of them. It returns those that are
// left to merge, the first of which holds all that were merged. It passes over segments that cannot be merged.
func (s *Store) MergeSegments(ctx context.Context, keys Keys, c Claim, run []Segment) (rest []Segment, err error) {
	var more []string
	args := []string{strconv.Itoa(mergeEntries), strconv.Itoa(mergeBytes), MirrorPrefix}
	for _, seg := range run[:min(len(run), mergeSegments)] {
		more = append(more, keys.Segment(seg.Number), keys.Times(seg.Number))
		args = append(args, redisio.Decimal(seg.Number))
	}
	word, v, err := s.RunGuarded(ctx, mergeScript, keys, c, more, args)
	if err == nil && (len(v) != 1 || v[0].Int >= int64(len(run))) {
		err = redisio.WrapError("change partition", nil)
	}
	if err != nil {
		return nil, fmt.Errorf("merge segments: %w", err)
	}
	rest = run[v[0].Int:]
	if word == "KEPT" {
		rest = rest[1:]
	}
	return rest, nil
}
