package redisstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// RollRequest identifies the open segment to seal, and holds the statistics to record for it.
type RollRequest struct {
	TopicID string
	Open    int64  // its number
	Token   string // of the partition's fence
	// Bytes is the stream's measured memory, and MaxTimestamp the largest timestamp of its records. -1 means unknown.
	Bytes, MaxTimestamp int64
	// TailTimestamp is the largest timestamp of the records after the time index's last entry. The roll writes it as a
	// final entry, so that the index ends with the segment. If it is nil, the next regular entry covers those records.
	TailTimestamp *int64

	fence        string     // the worker's fence number; empty if the owner rolls
	lastRecorded string     // the last id in the state hash, as read by the worker
	info         streamInfo // of the open segment's stream
}

// ErrNotOpen means that the segment is no longer the open one, the topic was deleted, or the partition was fenced.
// Nothing was changed.
var ErrNotOpen = errors.New("open segment or fence token changed concurrently")

// Roll seals the open segment on behalf of its owner. done is called exactly once; rolled is false if there is nothing
// to seal. ErrNotOpen and a *RefusedError mean that nothing changed. After any other error, only the registry shows
// whether the segment was sealed.
func Roll(c redisio.Conn, keys Keys, q RollRequest, done func(sealed Segment, rolled bool, err error)) {
	redisio.Send(c, appendStreamInfoQuery(nil, keys.Stream), func(v resp.Value, err error) {
		if err == nil {
			q.info, err = parseStreamInfo(v)
		}
		if err != nil {
			done(Segment{}, false, redisio.WrapError("roll", err))
			return
		}
		rollScript.Run(c, q.keys(keys), q.args(), func(v resp.Value, err error) {
			if err == nil {
				err = v.Err()
			}
			if err != nil {
				done(Segment{}, false, redisio.WrapError("roll", err))
				return
			}
			done(parseRoll(v, q.Open))
		})
	})
}

func (q *RollRequest) keys(k Keys) []string {
	return []string{k.Stream, k.Leader, k.Segments, k.Segment(q.Open), k.State(q.Token), k.Times(q.Open)}
}

func (q *RollRequest) args() []string {
	closing := ""
	if q.TailTimestamp != nil {
		closing = strconv.FormatInt(*q.TailTimestamp, 10)
	}
	first, tail := q.info.entryIDArgs()
	return []string{
		q.TopicID, redisio.Decimal(q.Open), q.Token, redisio.Decimal(q.Bytes), redisio.Decimal(q.MaxTimestamp),
		closing, q.fence, q.lastRecorded,
		q.info.lastIDArg(), first, tail, redisio.Decimal(q.info.length),
		strconv.FormatUint(uint64(q.info.firstOffset), 10),
	}
}

func parseRoll(v resp.Value, open int64) (sealed Segment, rolled bool, err error) {
	if len(v.Elems) == 0 {
		return Segment{}, false, redisio.WrapError("roll", nil)
	}
	switch v.Elems[0].Str {
	case "OK":
		if len(v.Elems) == 2 {
			sealed, err = ParseSegment(strconv.FormatInt(open, 10), v.Elems[1].Str)
			return sealed, err == nil, err
		}
	case "EMPTY":
		return Segment{}, false, nil
	case "OTHER":
		return Segment{}, false, fmt.Errorf("roll segment %d: %w", open, ErrNotOpen)
	case "FENCED":
		return Segment{}, false, fmt.Errorf("roll segment %d: %w", open, ErrFenced)
	}
	return Segment{}, false, fmt.Errorf("roll: %w: unexpected reply %q", resp.ErrProtocol, v.Elems[0].Str)
}

// timesStep is how many entries of the time index are moved at once.
const timesStep = 200

// MoveTimes moves the time index entries at the given offsets from the token's state hash to a sealed segment's index.
// It ignores the replies, because entries that stay in the state hash are still found there.
func MoveTimes(c redisio.Conn, keys Keys, topicID, token string, segment int64, offsets []int64) {
	for step := range slices.Chunk(offsets, timesStep) {
		k, args := moveTimesArgs(keys, topicID, token, segment, step)
		moveTimesScript.Run(c, k, args, func(resp.Value, error) {})
	}
}

func moveTimesArgs(keys Keys, topicID, token string, segment int64, offsets []int64) (k, args []string) {
	args = []string{topicID, token, strconv.FormatInt(segment, 10)}
	for _, o := range offsets {
		args = append(args, strconv.FormatInt(o, 10))
	}
	return []string{keys.Leader, keys.Segments, keys.State(token), keys.Times(segment)}, args
}

// Roll seals the open segment on behalf of the storage worker, even while an owner appends. rolled is false if there is
// nothing to seal. ErrNotOpen, ErrFenced and a *RefusedError mean that nothing changed. After any other error, only the
// registry shows whether the segment was sealed.
func (s *Store) Roll(ctx context.Context, keys Keys, c Claim, open int64) (sealed Segment, rolled bool, err error) {
	var tried string
	for attempt := range rollAttempts {
		leader, tokenErr := s.Do(ctx, resp.AppendCommand(nil, "HGET", keys.Leader, "token"))
		if tokenErr != nil {
			return Segment{}, false, redisio.WrapError("read token", tokenErr)
		}
		if attempt > 0 && leader.Str == tried { // it was not a fence that came in between
			break
		}
		tried = leader.Str
		sealed, rolled, err = s.rollUnder(ctx, keys, c, open, tried)
		if !errors.Is(err, ErrNotOpen) {
			break
		}
	}
	return sealed, rolled, err
}

// rollAttempts bounds how often the worker repeats a roll that met a fence.
const rollAttempts = 5

// rollUnder seals the open segment if token is still that of the partition's fence.
func (s *Store) rollUnder(ctx context.Context, keys Keys, c Claim, open int64, token string) (
	sealed Segment, rolled bool, err error,
) {
	q := RollRequest{TopicID: c.TopicID, Open: open, Token: token, fence: strconv.FormatInt(c.Fence, 10)}
	index, err := s.prepareRoll(ctx, keys, &q)
	if err != nil {
		return Segment{}, false, err
	}
	sizes, err := s.MemoryUsage(ctx, []string{keys.Stream}, 0)
	if err != nil {
		return Segment{}, false, err
	}
	q.Bytes = sizes[0]
	v, err := s.RunScript(ctx, rollScript, q.keys(keys), q.args())
	if err != nil {
		return Segment{}, false, redisio.WrapError("roll", err)
	}
	sealed, rolled, err = parseRoll(v, open)
	if !rolled {
		return Segment{}, false, err
	}
	index = slices.DeleteFunc(index, func(o int64) bool { return o > sealed.Last })
	for step := range slices.Chunk(index, timesStep) {
		k, args := moveTimesArgs(keys, c.TopicID, q.Token, open, step)
		if _, err := s.RunScript(ctx, moveTimesScript, k, args); err != nil {
			break // the entries are still found in the state hash
		}
	}
	return sealed, true, nil
}

// prepareRoll fills in q's stream info, last recorded id and largest timestamp. It returns the offsets of the open
// segment's time index entries.
func (s *Store) prepareRoll(ctx context.Context, keys Keys, q *RollRequest) (offsets []int64, err error) {
	var replies [3]resp.Value
	request := resp.AppendCommand(nil, "HMGET", keys.State(q.Token), "last", "tail")
	request = resp.AppendCommand(request, "HGET", keys.Segments, "sealed")
	if err := s.ReadAll(ctx, appendStreamInfoQuery(request, keys.Stream), replies[:]); err != nil {
		return nil, err
	}
	q.info, err = parseStreamInfo(replies[2])
	if err != nil {
		return nil, redisio.WrapError("read stream info", err)
	}
	for _, v := range replies[:2] {
		if err := v.Err(); err != nil {
			return nil, redisio.WrapError("read state", err)
		}
	}
	sealed, err := strconv.ParseInt(replies[1].Str, 10, 64)
	if err != nil {
		sealed = -1
	}
	q.lastRecorded = replies[0].Elems[0].Str
	q.MaxTimestamp = -1
	// The index's tail is "<first offset> <count> <largest timestamp>".
	if tail := strings.Fields(replies[0].Elems[1].Str); len(tail) == 3 {
		if ms, err := strconv.ParseInt(tail[2], 10, 64); err == nil && tail[1] != "0" {
			q.MaxTimestamp = ms
		}
	}
	for cursor := ""; cursor != "0"; {
		if cursor == "" {
			cursor = "0"
		}
		scan := resp.AppendCommand(nil, "HSCAN", keys.State(q.Token), cursor, "MATCH", "t:*", "COUNT", "1000")
		v, err := s.Do(ctx, scan)
		if err == nil && len(v.Elems) != 2 {
			err = resp.ErrProtocol
		}
		if err != nil {
			return nil, redisio.WrapError("read time index", err)
		}
		cursor = v.Elems[0].Str
		v.Elems[1].Pairs(func(name string, value resp.Value) {
			offset, err := strconv.ParseInt(strings.TrimPrefix(name, "t:"), 10, 64)
			if err != nil || offset <= sealed {
				return
			}
			offsets = append(offsets, offset)
			if ms, err := strconv.ParseInt(value.Str, 10, 64); err == nil {
				q.MaxTimestamp = max(q.MaxTimestamp, ms)
			}
		})
	}
	q.MaxTimestamp = KnownTimestamp(q.MaxTimestamp)
	return offsets, nil
}

// UnknownTimestamp stands in the time index for records whose timestamps are unknown. It is the largest value, so that
// every search reads those records.
const UnknownTimestamp = 1<<63 - 1

// KnownTimestamp converts a largest timestamp from the time index to the registry's form, in which -1 means unknown.
func KnownTimestamp(ms int64) int64 {
	if ms == UnknownTimestamp {
		return -1
	}
	return max(ms, -1)
}
