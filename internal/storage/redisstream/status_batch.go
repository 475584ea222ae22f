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

// A status's reply includes the partition's first and last entry, and Redis buffers it until it is read. One pipeline
// therefore reads at most statusBatchSize partitions, whose largest entries add up to at most statusBatchBytes.
const (
	statusBatchSize  = 32
	statusBatchBytes = 32 << 20
)

// statusCommands is the number of commands that read one partition's status.
const statusCommands = 9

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

// readStatusBatch reads the status of a few partitions in one pipeline and appends them to all.
func (s *Store) readStatusBatch(
	ctx context.Context, page []Keys, tokens []string, all []PartitionStatus,
) ([]PartitionStatus, error) {
	var request []byte
	for i, k := range page {
		request = resp.AppendCommand(request, "HGET", k.Segments, "open")
		request = appendLeaderQuery(request, k)
		request = appendStateQuery(request, k, tokens[i])
		request = appendStreamInfoQuery(request, k.Stream) // after the state, so that it is at least as new
		request = resp.AppendCommand(request, "HGETALL", k.Segments)
		request = resp.AppendCommand(request, "TIME")
		request = resp.AppendCommand(request, "EXISTS", k.Rewrite)
		request = resp.AppendCommand(request, "HLEN", k.Dictionaries)
		request = resp.AppendCommand(request, "HGETALL", k.Epochs) // after the stream, so that they cover its end
	}
	clock := s.ClockOf(page[0].Stream)
	sent := clock.Now()
	replies := make([]resp.Value, statusCommands*len(page))
	err := s.ReadAll(ctx, request, replies)
	// Large entries may have exceeded Redis's output buffer limit. Retry in halves.
	if half := len(page) / 2; half > 0 && errors.Is(err, redisio.ErrReplyLost) {
		all, err = s.readStatusBatch(ctx, page[:half], tokens[:half], all)
		if err == nil {
			return s.readStatusBatch(ctx, page[half:], tokens[half:], all)
		}
	}
	if err != nil {
		return nil, err
	}
	for i := range page {
		status := parseStatus(replies[statusCommands*i:][:statusCommands])
		if errors.Is(status.Err, ErrRolled) { // between two of these commands
			return s.readStatusBatch(ctx, page[i:], tokens[i:], all)
		}
		if status.Err == nil {
			status.Now = clock.Filter(status.Now, sent, clock.Now())
		}
		all = append(all, status)
	}
	return all, nil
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

// parseStatus parses one partition's replies, in the order in which readStatusBatch sends the commands.
func parseStatus(v []resp.Value) PartitionStatus {
	status := PartitionStatus{LastSeq: BeforeFirst}
	if err := status.parse(v); err != nil {
		return PartitionStatus{Err: fmt.Errorf("read partition status: %w", err)}
	}
	return status
}

func (ps *PartitionStatus) parse(v []resp.Value) error {
	if len(v) != statusCommands {
		return resp.ErrProtocol
	}
	for i := range v {
		if refused, ok := v[i].Err().(resp.Error); ok && i != 3 {
			return redisio.ParseRefusal(refused)
		}
	}
	if _, err := ps.parseLeader(v[1]); err != nil {
		return err
	}
	info, err := parseStreamInfo(v[3])
	if err != nil {
		return err
	}
	ps.setStream(&info, v[2])
	ps.Now, err = redisio.ParseTime(v[5])
	if err != nil {
		return err
	}
	ps.HasRewrite = v[6].Int == 1
	ps.Dictionaries = v[7].Int
	if err := ps.parseRegistry(v[4]); err != nil {
		return err
	}
	if err := ps.parseEpochs(v[8]); err != nil {
		return err
	}
	if cmp.Or(v[0].Str, "0") != redisio.Decimal(ps.Open) {
		return ErrRolled
	}
	return nil
}
