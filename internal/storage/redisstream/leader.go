package redisstream

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Leader is a partition's stored leadership. It is zero for a partition that has never had a leader.
type Leader struct {
	TopicID  string
	Owner    string
	Epoch    int32 // of the last fence
	Assigned Assignment
	Unknown  bool // its shard cannot be read
	token    string
}

// Leader returns the status's leadership.
func (ps *PartitionStatus) Leader() Leader {
	return Leader{TopicID: ps.TopicID, Owner: ps.Owner, Epoch: ps.Epoch, Assigned: ps.assigned}
}

// appendLeaderQuery appends the command whose reply parseLeader takes.
func appendLeaderQuery(request []byte, keys Keys) []byte {
	return resp.AppendCommand(request, "HMGET", keys.Leader, "topic", "owner", "epoch", "token", assignedField, "closed")
}

// leadersPerRequest bounds one pipeline of Leaders.
const leadersPerRequest = 1000

// Leaders reads the leadership of partitions, in order. After an error it returns those read so far.
func (s *Store) Leaders(ctx context.Context, keys []Keys) ([]Leader, error) {
	return redisio.ReadEach(ctx, s.Client, keys, s.leaders, func(error) Leader { return Leader{Unknown: true} })
}

func (s *Store) leaders(ctx context.Context, keys []Keys) ([]Leader, error) {
	leaders := make([]Leader, 0, len(keys))
	for page := range slices.Chunk(keys, leadersPerRequest) {
		var request []byte
		for _, k := range page {
			request = appendLeaderQuery(request, k)
		}
		replies := make([]resp.Value, len(page))
		if err := s.ReadAll(ctx, request, replies); err != nil {
			return leaders, err
		}
		for _, reply := range replies {
			var status PartitionStatus
			err := status.parseLeader(reply)
			if err != nil {
				return leaders, err
			}
			leader := status.Leader()
			leader.token = status.token
			leaders = append(leaders, leader)
		}
	}
	return leaders, nil
}

// LogRange is a log's start offset, and its end offset as recorded by its leader.
type LogRange struct {
	TopicID    string
	Start, End int64 // End is -1 if a fence happened during the read
	Trimmed    int64 // see PartitionStatus
	Epoch      int32 // the leader epoch
	Unknown    bool  // its shard cannot be read
}

// LogRanges reads the ranges of many logs, in order. It is much cheaper than ReadStatuses, since it touches no stream.
// After an error it returns those read so far.
func (s *Store) LogRanges(ctx context.Context, keys []Keys) ([]LogRange, error) {
	return redisio.ReadEach(ctx, s.Client, keys, s.logRanges, func(error) LogRange { return LogRange{Unknown: true} })
}

func (s *Store) logRanges(ctx context.Context, keys []Keys) ([]LogRange, error) {
	ranges := make([]LogRange, 0, len(keys))
	for page := range slices.Chunk(keys, leadersPerRequest) {
		leaders, err := s.leaders(ctx, page)
		if err != nil {
			return ranges, err
		}
		var request []byte
		for i, k := range page {
			request = resp.AppendCommand(request, "HMGET", k.Segments, "start", trimmedField)
			request = resp.AppendCommand(request, "HGET", k.State(leaders[i].token), "last")
		}
		replies := make([]resp.Value, 2*len(page))
		if err := s.ReadAll(ctx, request, replies); err != nil {
			return ranges, err
		}
		for i, leader := range leaders {
			e := LogRange{TopicID: leader.TopicID, Epoch: leader.Epoch, End: -1}
			e.Start, e.Trimmed, err = parseStarts(replies[2*i])
			if err != nil {
				return ranges, redisio.WrapError("read log start", err)
			}
			if last, err := ParseID(replies[2*i+1].Str); err == nil {
				e.End = EndOffset(last.Seq)
			}
			ranges = append(ranges, e)
		}
	}
	return ranges, nil
}

// parseStarts parses the registry's log start and the offset of DeleteRecords. Absent fields are 0.
func parseStarts(reply resp.Value) (start, trimmed int64, err error) {
	if len(reply.Elems) != 2 {
		return 0, 0, cmp.Or(reply.Err(), resp.ErrProtocol)
	}
	start, err = strconv.ParseInt(cmp.Or(reply.Elems[0].Str, "0"), 10, 64)
	if err != nil {
		return 0, 0, err
	}
	trimmed, err = strconv.ParseInt(cmp.Or(reply.Elems[1].Str, "0"), 10, 64)
	return start, trimmed, err
}
