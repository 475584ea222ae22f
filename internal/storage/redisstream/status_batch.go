package redisstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// keysPerPipeline bounds how many streams one pipeline measures, or how many tokens it reads, so that Redis can serve
// other clients in between.
const keysPerPipeline = 256

// A status's reply may include the partition's first and last entry, and Redis buffers it until it is read. One
// pipeline therefore reads at most statusBatchSize partitions, whose largest entries add up to at most statusBatchBytes.
const (
	statusBatchSize  = 32
	statusBatchBytes = 32 << 20
)

// statusCommands is the number of commands that read one partition's status, besides its streamQuery.
const statusCommands = 8

// ReadStatuses reads the status of partitions, several per round trip. Unlike ReadStatus, it makes sure that all fields
// of a status refer to the same open segment. It returns an error if the connection fails. A problem with one
// partition, or with one of several shards, is reported in that partition's Err.
func (s *Store) ReadStatuses(ctx context.Context, keys []Keys) ([]PartitionStatus, error) {
	return redisio.ReadEach(ctx, s.Client, keys, s.readNodeStatuses, func(err error) PartitionStatus {
		return PartitionStatus{Err: err}
	})
}

// readNodeStatuses implements ReadStatuses for the partitions of one node.
func (s *Store) readNodeStatuses(ctx context.Context, keys []Keys) ([]PartitionStatus, error) {
	all := make([]PartitionStatus, 0, len(keys))
	for page := range slices.Chunk(keys, keysPerPipeline) {
		tokens, err := s.tokensOrEmpty(ctx, page)
		if err != nil {
			return nil, err
		}
		largest, err := s.largestEntries(ctx, page, tokens)
		if err != nil {
			return nil, err
		}

		for i, n := 0, 0; i < len(page); i = n {
			n = i + statusBatchLength(largest[i:])
			all, err = s.readStatusBatch(ctx, page[i:n], tokens[i:n], all)
			if err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// largestEntries returns the bytes of each partition's largest entry, or 0 where that is unknown or does not matter.
func (s *Store) largestEntries(ctx context.Context, keys []Keys, tokens []string) ([]int, error) {
	largest := make([]int, len(keys))
	if len(keys) == 1 {
		return largest, nil
	}

	var request []byte
	for i, k := range keys {
		request = resp.AppendCommand(request, "HGET", k.State(tokens[i]), SizesField)
	}
	replies := make([]resp.Value, len(keys))
	if err := s.ReadAll(ctx, request, replies); err != nil {
		return nil, err
	}

	for i, v := range replies {
		profile := parseSizeProfile(v.Str)
		largest[i] = profile.largest()
	}
	return largest, nil
}

// statusBatchLength returns how many partitions, at least one, the next pipeline reads.
func statusBatchLength(largestEntries []int) int {
	total := 0
	for i, bytes := range largestEntries {
		total += bytes
		if i == statusBatchSize || total > statusBatchBytes {
			return max(i, 1)
		}
	}
	return len(largestEntries)
}

// statusRead is one partition's part of a pipeline.
type statusRead struct {
	keys   Keys
	token  string
	stream *streamQuery
	into   *PartitionStatus
}

// readStatusBatch reads the status of a few partitions and appends them to all.
func (s *Store) readStatusBatch(
	ctx context.Context, page []Keys, tokens []string, all []PartitionStatus,
) ([]PartitionStatus, error) {
	queries, err := s.streamQueries(ctx, page, tokens)
	if err != nil {
		return nil, err
	}
	statuses := make([]PartitionStatus, len(page))
	reads := make([]statusRead, len(page))
	for i, k := range page {
		reads[i] = statusRead{keys: k, token: tokens[i], stream: queries[i], into: &statuses[i]}
	}

	for len(reads) > 0 {
		if err := s.sendStatusReads(ctx, reads); err != nil {
			return nil, err
		}
		reads = slices.DeleteFunc(reads, func(r statusRead) bool {
			return !errors.Is(r.into.Err, ErrRolled) && !errors.Is(r.into.Err, errStreamChanged)
		})
	}
	return append(all, statuses...), nil
}

// sendStatusReads sends reads in one pipeline, and stores their statuses.
func (s *Store) sendStatusReads(ctx context.Context, reads []statusRead) error {
	var request []byte
	commands := 0
	for _, r := range reads {
		k := r.keys
		request = resp.AppendCommand(request, "HGET", k.Segments, "open")
		request = appendLeaderQuery(request, k)
		request = appendStateQuery(request, k, r.token)
		request = r.stream.appendTo(request, k.Stream)
		request = resp.AppendCommand(request, "HGETALL", k.Segments)
		request = resp.AppendCommand(request, "HGETALL", k.Epochs) // after the stream, so that they cover its end
		request = resp.AppendCommand(request, "TIME")
		request = resp.AppendCommand(request, "EXISTS", k.Rewrite)
		request = resp.AppendCommand(request, "HLEN", k.Dictionaries)
		commands += statusCommands + r.stream.commands()
	}

	clock := s.ClockOf(reads[0].keys.Stream)
	sent := clock.Now()
	replies := make([]resp.Value, commands)
	err := s.ReadAll(ctx, request, replies)
	// Large entries may have exceeded Redis's output buffer limit. Retry in halves.
	if half := len(reads) / 2; half > 0 && errors.Is(err, redisio.ErrReplyLost) {
		err = s.sendStatusReads(ctx, reads[:half])
		if err == nil {
			return s.sendStatusReads(ctx, reads[half:])
		}
	}
	if err != nil {
		return err
	}

	for _, r := range reads {
		n := statusCommands + r.stream.commands()
		status := parseStatus(r.stream, replies[:n])
		replies = replies[n:]
		if status.Err == nil {
			status.Now = clock.Filter(status.Now, sent, clock.Now())
		}
		*r.into = status

		// After a concurrent roll or fence, the replies do not describe one stream.
		if status.Err != nil || status.token != r.token {
			r.stream.known = nil
		}
		s.known.set(r.keys.Stream, r.stream.known)
	}
	return nil
}

// tokensOrEmpty reads each partition's fence token. An unreadable token is left empty, since reading the status reports
// the same error.
func (s *Store) tokensOrEmpty(ctx context.Context, keys []Keys) ([]string, error) {
	var request []byte
	for _, k := range keys {
		request = resp.AppendCommand(request, "HGET", k.Leader, "token")
	}
	replies := make([]resp.Value, len(keys))
	if err := s.ReadAll(ctx, request, replies); err != nil {
		return nil, err
	}
	tokens := make([]string, len(keys))
	for i, v := range replies {
		if v.Err() == nil {
			tokens[i] = v.Str
		}
	}
	return tokens, nil
}

// parseStatus parses one partition's replies, in the order in which sendStatusReads sends the commands.
func parseStatus(q *streamQuery, v []resp.Value) PartitionStatus {
	status := PartitionStatus{LastSeq: BeforeFirst}
	if err := status.parse(q, v); err != nil {
		return PartitionStatus{Err: fmt.Errorf("read partition status: %w", err)}
	}
	return status
}

func (ps *PartitionStatus) parse(q *streamQuery, v []resp.Value) (err error) {
	n := len(v)
	open := v[0]
	leader := v[1]
	log := v[2 : n-3]
	now := v[n-3]
	rewrite := v[n-2]
	dictionaries := v[n-1]
	if err := firstRefusal(open, leader, now, rewrite, dictionaries); err != nil {
		return err
	}

	if err := ps.parseLeader(leader); err != nil {
		return err
	}
	if err := ps.parseLog(q, log); err != nil {
		return err
	}
	if cmp.Or(open.Str, "0") != redisio.Decimal(ps.Open) {
		return ErrRolled
	}

	ps.HasRewrite = rewrite.Int == 1
	ps.Dictionaries = dictionaries.Int
	ps.Now, err = redisio.ParseTime(now)
	return err
}
