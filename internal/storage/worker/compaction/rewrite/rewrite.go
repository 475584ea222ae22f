// Package rewrite performs the Redis writes of log compaction: it removes entries and rewrites streams.
package rewrite

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

//go:embed scripts/compact_remove.lua
var compactRemoveLua string

//go:embed scripts/compact_checkpoint.lua
var compactCheckpointLua string

//go:embed scripts/compact_resize.lua
var compactResizeLua string

//go:embed scripts/compact_copy.lua
var compactCopyLua string

var (
	compactRemoveScript     = redisstream.NewGuardedScript(compactRemoveLua)
	compactCheckpointScript = redisstream.NewGuardedScript(compactCheckpointLua)
	compactResizeScript     = redisstream.NewGuardedScript(compactResizeLua)
	compactCopyScript       = redisstream.NewRestructuringScript(compactCopyLua)
)

// A step can fail with these errors, with ErrDeleted or ErrFenced, or with an error of Redis. After one of these the
// log is unchanged.
var (
	ErrPending  = errors.New("native consumer groups have too many pending entries")
	ErrChanged  = errors.New("stream changed during the rewrite")
	ErrOutpaced = errors.New("stream grows faster than it is copied")
)

// Writer performs the writes of one compaction pass over a partition. Each write is a guarded script that also checks
// the number of the open segment. A roll invalidates what the pass has read, and writes then fail with ErrRolled.
type Writer struct {
	Store *redisstream.Store
	Keys  redisstream.Keys
	redisstream.Claim
	Open int64 // number of the open segment
}

// Stream returns the key of the partition's stream with the given number.
func (w *Writer) Stream(number int64) string {
	if number == w.Open {
		return w.Keys.Stream
	}
	return w.Keys.Segment(number)
}

// run runs a script and returns the first word of its reply and the remaining elements.
func (w *Writer) run(ctx context.Context, operation string, sc redisio.Script, keys []string,
	args ...string) (result string, rest []resp.Value, err error) {
	result, rest, err = w.Store.RunGuarded(ctx, sc, w.Keys, w.Claim, keys, args)
	switch {
	case err != nil:
	case result == "ROLLED":
		err = redisstream.ErrRolled
	case result == "PENDING":
		err = ErrPending
	case result == "CHANGED":
		err = ErrChanged
	case len(rest) == 0 && sc != compactCheckpointScript:
		err = resp.ErrProtocol
	}
	if err != nil {
		return result, nil, fmt.Errorf("%s: %w", operation, err)
	}
	return result, rest, nil
}

// MaxRemoved is the most entries that one Remove deletes, which takes Redis about a millisecond.
const MaxRemoved = 256

// Remove deletes up to MaxRemoved entries from a stream and returns how many of them existed. before is the stream's
// density before the pass, which is stored for a later rewrite.
func (w *Writer) Remove(ctx context.Context, number int64, before redisstream.Density,
	ids []redisstream.ID) (int64, error) {
	args := []string{
		redisio.Decimal(w.Open), redisio.Decimal(number), redisio.Decimal(before.Entries),
		redisio.Decimal(before.Nodes),
	}
	for _, id := range ids {
		args = append(args, id.String())
	}
	_, v, err := w.run(ctx, "remove entries", compactRemoveScript, []string{w.Stream(number)}, args...)
	if err != nil {
		return 0, err
	}
	return v[0].Int, nil
}

// Checkpoint stores the result of a pass in the segment registry, including the streams that await a rewrite. It
// removes the fields of streams that no longer exist.
func (w *Writer) Checkpoint(ctx context.Context, status *redisstream.PartitionStatus,
	state *redisstream.CompactionState) error {
	args := append([]string{redisio.Decimal(w.Open)}, state.Fields(status, w.Open)...)
	_, _, err := w.run(ctx, "write compaction checkpoint", compactCheckpointScript, nil, args...)
	return err
}

// UpdateSize stores a sealed segment's size after compaction in the registry, or drops the segment if it is empty. It
// returns the number of remaining entries.
func (w *Writer) UpdateSize(ctx context.Context, number, bytes int64) (left int64, err error) {
	keys := []string{w.Stream(number), w.Keys.Times(number)}
	_, v, err := w.run(ctx, "update segment size", compactResizeScript, keys, redisio.Decimal(number),
		redisio.Decimal(bytes))
	if err != nil {
		return 0, err
	}
	return v[0].Int, nil
}

// Rewrite copies a stream to free the memory of its removed entries. One script replaces the stream with the copy, so
// readers see no change. It returns the number of entries copied.
func (w *Writer) Rewrite(ctx context.Context, number int64) (int64, error) {
	return w.NewCopy(number).Finish(ctx)
}

// StreamCopy is a rewrite in progress. A partition has at most one.
type StreamCopy struct {
	writer *Writer
	number int64
	last   string // id of the last entry copied
	copied int64
	pace   pace
}

// NewCopy begins a rewrite of a stream.
func (w *Writer) NewCopy(number int64) *StreamCopy { return &StreamCopy{writer: w, number: number} }

// Replace copies the entries before id, and then gives that entry another batch. Ids must rise from call to call.
func (s *StreamCopy) Replace(ctx context.Context, id redisstream.ID, batch []byte) (err error) {
	for result := "MORE"; result == "MORE"; {
		result, _, err = s.step(ctx, "", "", id.String())
		if err != nil {
			return err
		}
	}
	_, _, err = s.step(ctx, "", "", id.String(), string(batch))
	return err
}

// Finish copies the remaining entries, puts the copy in the stream's place and returns its length.
func (s *StreamCopy) Finish(ctx context.Context) (int64, error) {
	for {
		token, end, err := s.writer.Store.TokenAndEnd(ctx, s.writer.Keys, s.writer.Stream(s.number))
		if err != nil {
			return 0, err
		}
		before := s.copied
		result, left, err := s.step(ctx, token, end)
		if err != nil || result == "DONE" {
			return s.copied, err
		}
		s.pace.record(s.copied-before, left)
		if s.pace.outpaced() {
			return 0, cmp.Or(s.writer.Store.DropRewrite(ctx, s.writer.Keys, s.writer.Claim), ErrOutpaced)
		}
	}
}

// step runs the script once, and returns how many entries are left to copy. rest holds the script's arguments from the
// fence token on.
func (s *StreamCopy) step(ctx context.Context, rest ...string) (result string, left int64, err error) {
	w := s.writer
	entries, bytes := s.pace.limits()
	args := []string{redisio.Decimal(w.Open), redisio.Decimal(s.number), s.last, entries, bytes, redisio.Decimal(s.copied)}
	keys := []string{w.Stream(s.number), w.Keys.Rewrite}
	result, v, err := w.run(ctx, "rewrite stream", compactCopyScript, keys, append(args, rest...)...)
	switch {
	case err != nil:
	case result == "DONE":
		s.copied = v[0].Int
	case len(v) < 3:
		err = resp.ErrProtocol
	default:
		s.last = v[0].Str
		s.copied = v[1].Int
		left = v[2].Int - s.copied
	}
	return result, left, err
}

// Measure returns a stream's number of entries and nodes, or zero if the stream does not exist.
func (w *Writer) Measure(ctx context.Context, number int64) (redisstream.Density, error) {
	v, err := w.Store.Do(ctx, resp.AppendCommand(nil, "XINFO", "STREAM", w.Stream(number)))
	if e, ok := errors.AsType[resp.Error](err); ok && strings.Contains(string(e), "no such key") {
		return redisstream.Density{}, nil
	}
	if err != nil {
		return redisstream.Density{}, fmt.Errorf("measure stream: %w", err)
	}
	var d redisstream.Density
	v.Pairs(func(field string, value resp.Value) {
		switch field {
		case "length":
			d.Entries = value.Int
		case "radix-tree-keys":
			d.Nodes = value.Int
		}
	})
	return d, nil
}
