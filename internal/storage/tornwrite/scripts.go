package tornwrite

import (
	"context"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

var (
	//go:embed scripts/copy.lua
	copyLua string
	//go:embed scripts/key.lua
	keyLua string
	//go:embed scripts/mark.lua
	markLua string
	//go:embed scripts/partition.lua
	partitionLua string
	//go:embed scripts/stream.lua
	streamLua string

	keyScript       = redisio.NewScript(copyLua + keyLua)
	partitionScript = redisio.NewScript(copyLua + partitionLua)
	streamScript    = redisio.NewScript(copyLua + redisstream.GroupsLua + streamLua)
)

const (
	// pipelineLength is how many keys or partitions share a round trip.
	pipelineLength = 256
	// roundTripLimit ends a sweep whose server has frozen.
	roundTripLimit = time.Minute
)

// scriptCall holds the keys and arguments of one call of a script.
type scriptCall struct{ keys, args []string }

// evalAll makes several calls of a script in one round trip. A call that fails for good, as on a key of the wrong type,
// is logged and gets an empty reply, because one bad key must not keep the whole server out of use.
func (s *sweep) evalAll(ctx context.Context, script redisio.Script, calls ...scriptCall) ([]resp.Value, error) {
	commands := make([][]string, len(calls))
	verb := []string{"EVAL", script.Text} // The first call caches the script for the others.
	for i, call := range calls {
		commands[i] = slices.Concat(verb, []string{strconv.Itoa(len(call.keys))}, call.keys, call.args)
		verb = []string{"EVALSHA", script.SHA}
	}
	replies, err := s.doAll(ctx, commands...)
	if err != nil {
		return nil, err
	}

	for i, reply := range replies {
		refusal, refused := reply.Err().(resp.Error)
		if !refused {
			continue
		}
		if refusal.Code() == "NOSCRIPT" && i > 0 { // The first call was refused before it ran.
			rest, err := s.evalAll(ctx, script, calls[i:]...)
			return append(replies[:i], rest...), err
		}
		s.log.Error("cannot protect a key from a torn write: run BGREWRITEAOF on this Redis",
			"key", calls[i].keys[0], "error", refusal)
		replies[i] = resp.Value{}
	}
	return replies, nil
}

// serverStates are the codes with which a server refuses all commands or all writes for a while.
var serverStates = []string{"LOADING", "BUSY", "CLUSTERDOWN", "MISCONF", "NOREPLICAS", "READONLY"}

// doAll sends a pipeline. It fails if the server is unavailable, and returns any other error reply as a value.
func (s *sweep) doAll(ctx context.Context, commands ...[]string) ([]resp.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTripLimit)
	defer cancel()
	replies, err := s.primary.DoAll(ctx, commands...)
	if err != nil {
		return nil, err
	}

	for _, reply := range replies {
		// Redis 6.2 puts the code of a command that failed in a script into the middle of the message.
		hasCode := func(code string) bool { return strings.Contains(reply.Str, code+" ") }
		if reply.Err() != nil && slices.ContainsFunc(serverStates, hasCode) {
			return nil, reply.Err()
		}
	}
	return replies, nil
}

// do sends one command, and returns an error reply as an error.
func (s *sweep) do(ctx context.Context, command ...string) (resp.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTripLimit)
	defer cancel()
	return s.primary.Do(ctx, command...)
}

// sparePrefix follows the namespace in the keys under which copies are built.
const sparePrefix = ":storage:spare"

// spareKey returns an unused key in the slot of key.
func (s *sweep) spareKey(key string) string {
	return redisconn.KeyBeside(key, s.Namespace+sparePrefix)
}
