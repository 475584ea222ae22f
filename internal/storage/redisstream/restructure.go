package redisstream

import (
	_ "embed"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

//go:embed scripts/restructure.lua
var restructureLua string

// NewRestructuringScript returns a guarded script that moves entries between streams. It must use the functions of
// scripts/restructure.lua, and may use those of GroupsLua.
func NewRestructuringScript(lua string) redisio.Script {
	return NewGuardedScript(GroupsLua + restructureLua + lua)
}

// RestructuredStreams returns the numbers of the streams for which such a script has announced a step, in order, given
// the reply to HGETALL of the registry.
func RestructuredStreams(hash resp.Value) (numbers []int64) {
	var announcement string
	hash.Pairs(func(field string, value resp.Value) {
		if field == "restructuring" {
			announcement = value.Str
		}
	})
	var first, last int64
	if _, err := fmt.Sscan(announcement, &first, &last); err != nil {
		return nil
	}

	registry, _ := ParseRegistry(hash) // The segments that can be parsed are still valid.
	for _, segment := range append(registry.Segments, Segment{Number: registry.Open}) {
		if first <= segment.Number && segment.Number <= last {
			numbers = append(numbers, segment.Number)
		}
	}
	return numbers
}
