package redisstream

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// streamInfo is the reply to XINFO STREAM.
//
// That reply includes the whole first and last entry, and Redis has no cheaper way to get their ids. With two values of
// 1 MB it takes Redis 0.2 ms as a plain command, but 4 ms or more in Lua, which copies each value several times. So
// XINFO runs outside of scripts. A script gets the result as arguments, and detects newer entries with an XREVRANGE
// from there, which is usually empty. A status, which is read often, avoids XINFO of large entries: see streamQuery.
type streamInfo struct {
	exists        bool
	lastGenerated ID // last-generated-id: no entry has a higher one
	length        int64
	added         int64 // entries ever added; 0 before Redis 7
	first, last   ID    // of the first and the last entry; zero if the stream is empty
	firstOffset   int64 // of the first entry
	large         bool  // the reply had at least largeInfoBytes
}

// largeInfoBytes is the size from which a reply costs more than the further commands of a probe.
const largeInfoBytes = redisio.StreamInfoBytes

// textBytes adds up the strings of a reply.
func textBytes(v resp.Value) int {
	total := len(v.Str)
	for _, e := range v.Elems {
		total += textBytes(e)
	}
	return total
}

func appendStreamInfoQuery(dst []byte, stream string) []byte {
	return resp.AppendCommand(dst, "XINFO", "STREAM", stream)
}

//go:embed scripts/last_id.lua
var lastIDLua string

var lastIDScript = redisio.NewScript(lastIDLua)

// appendLastIDQuery appends a command from whose reply parseStreamInfo takes at least the last generated id. For large
// entries it is a script that writes, and that fails if there is no stream.
func appendLastIDQuery(dst []byte, keys Keys, largeEntries bool) []byte {
	if largeEntries {
		return append(dst, lastIDScript.Eval([]string{keys.Stream, keys.Leader}, nil)...)
	}
	return appendStreamInfoQuery(dst, keys.Stream)
}

// parseStreamInfo parses the reply to XINFO STREAM. A missing stream is not an error.
func parseStreamInfo(v resp.Value) (e streamInfo, err error) {
	if refused, ok := v.Err().(resp.Error); ok {
		if strings.Contains(string(refused), "no such key") {
			return streamInfo{}, nil
		}
		return streamInfo{}, redisio.ParseRefusal(refused)
	}
	e.exists = true
	e.large = textBytes(v) >= largeInfoBytes
	v.Pairs(func(field string, value resp.Value) {
		id := value.Str
		if len(value.Elems) > 0 {
			id = value.Elems[0].Str
		}
		var bad error
		switch {
		case field == "length":
			e.length = value.Int
		case field == "entries-added":
			e.added = value.Int
		case field == "last-generated-id":
			e.lastGenerated, bad = ParseID(id)
		case field == "first-entry" && id != "":
			e.first, bad = ParseID(id)
			e.firstOffset = firstOffset(e.first, value)
		case field == "last-entry" && id != "":
			e.last, bad = ParseID(id)
		}
		if bad != nil {
			err = fmt.Errorf("read stream info: %w", bad)
		}
	})
	return e, err
}

// lastIDArg formats the last generated id as a script argument. It is empty if the stream does not exist.
func (e *streamInfo) lastIDArg() string {
	if !e.exists {
		return ""
	}
	return e.lastGenerated.String()
}

// entryIDArgs formats the first and the last entry's id as script arguments. They are empty if there are no entries.
func (e *streamInfo) entryIDArgs() (first, tail string) {
	if e.length == 0 {
		return "", ""
	}
	return e.first.String(), e.last.String()
}

// TokenAndEnd reads the partition's fence token, and then a stream's last generated id.
func (s *Store) TokenAndEnd(ctx context.Context, keys Keys, stream string) (token, end string, err error) {
	var replies [2]resp.Value
	request := resp.AppendCommand(nil, "HGET", keys.Leader, "token")
	if err := s.ReadAll(ctx, appendStreamInfoQuery(request, stream), replies[:]); err != nil {
		return "", "", err
	}
	if e, ok := errors.AsType[resp.Error](replies[0].Err()); ok {
		return "", "", redisio.WrapError("read token", e)
	}
	info, err := parseStreamInfo(replies[1])
	return replies[0].Str, cmp.Or(info.lastIDArg(), "0-0"), err
}
