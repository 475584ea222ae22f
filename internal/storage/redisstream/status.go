package redisstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// PartitionStatus is a partition's state in Redis. Any process can read it without leading the partition, and reading
// it touches no sealed segment.
type PartitionStatus struct {
	Exists   bool // the open segment's stream exists
	TopicID  string
	Owner    string
	Epoch    int32
	LogStart int64
	// Trimmed is the highest offset below which DeleteRecords has removed records. It is at most LogStart.
	Trimmed int64
	// LocalStart is the first offset that Redis still has. It is above LogStart if older records are only in the remote
	// tier. The remote tier has every record in [LogStart, TieredEnd), and TieredEnd is 0 if it has none.
	LocalStart int64
	TieredEnd  int64
	LastSeq    uint64    // BeforeFirst for an empty log
	Open       int64     // number of the open segment
	Segments   []Segment // sealed segments, in order of number and so of offset
	Epochs     []Epoch
	Compaction CompactionState // compaction progress
	// Layout is the highest layout that the partition has ever been marked for.
	Layout record.Layout
	// CompactedTier means that the partition is marked as compacted in its table: see MarkCompactedTier.
	CompactedTier bool
	// TableHistory means that the partition is marked as having a table that outlives it: see MarkTableHistory.
	TableHistory bool
	// HistoryFrom is the log start at the time of that mark.
	HistoryFrom int64
	// Referenced is Segment.Referenced of the open segment.
	Referenced int64
	// OldestAbort is the offset of the first marker in the abort index; 0 if it is empty.
	OldestAbort int64
	// Transactional means that the partition has had a transaction.
	Transactional bool

	First, Last ID    // of the open segment's first and last entry; zero if it is empty
	FirstOffset int64 // of the entry First
	Length      int64 // number of entries in the open segment

	// Only ReadStatuses sets the following fields, because they take further commands.
	Now          uint64 // Redis's time in ms, without the jumps that redisio.Clock ignores
	HasRewrite   bool   // the stream that a compaction rewrite fills exists
	Dictionaries int64  // number of zstd dictionaries that the partition holds
	Err          error  // why this partition could not be read; if set, no other field is valid

	stable        int64 // see LastStable
	stableKnown   bool
	assigned      Assignment
	token, closed string // fields of the leader hash
	added         int64  // as in streamInfo
	large         bool   // as in streamInfo
	mark          appendMark
	lastGenerated ID           // the open stream's last generated id
	leader        *leaderState // only ReadStatus sets it
}

// ReadStatus reads a partition's state in two round trips, or more if its entries are large. The log ends at the last
// entry that a leader recorded in the state hash. Later entries are foreign.
func (s *Store) ReadStatus(ctx context.Context, keys Keys) (PartitionStatus, error) {
	var leader [1]resp.Value
	if err := s.ReadAll(ctx, appendLeaderQuery(nil, keys), leader[:]); err != nil {
		return PartitionStatus{}, err
	}
	begun := PartitionStatus{LastSeq: BeforeFirst}
	if err := begun.parseLeader(leader[0]); err != nil {
		return PartitionStatus{}, err
	}

	queries, err := s.streamQueries(ctx, []Keys{keys}, []string{begun.token})
	if err != nil {
		return PartitionStatus{}, err
	}
	status, err := s.completeStatus(ctx, keys, begun, queries[0])
	if errors.Is(err, errStreamChanged) {
		status, err = s.completeStatus(ctx, keys, begun, queries[0])
	}
	s.known.set(keys.Stream, queries[0].known)
	return status, err
}

// completeStatus reads all that is not in the leader hash.
func (s *Store) completeStatus(ctx context.Context, keys Keys, status PartitionStatus, q *streamQuery) (PartitionStatus, error) {
	request := appendStateQuery(nil, keys, status.token, releasedField, SizesField)
	request = q.appendTo(request, keys.Stream)
	request = resp.AppendCommand(request, "HGETALL", keys.Segments)
	request = resp.AppendCommand(request, "HGETALL", keys.Epochs)
	replies := make([]resp.Value, 3+q.commands())
	if err := s.ReadAll(ctx, request, replies); err != nil {
		return PartitionStatus{}, err
	}

	status.leader = parseLeaderState(replies[0])
	if err := status.parseLog(q, replies); err != nil {
		return status, fmt.Errorf("read partition status: %w", err)
	}
	return status, nil
}

// parseLog parses the replies for the state, the stream query, the registry and the epochs, in this order.
func (ps *PartitionStatus) parseLog(q *streamQuery, replies []resp.Value) error {
	n := len(replies)
	state := replies[0]
	stream := replies[1 : n-2]
	registry := replies[n-2]
	epochs := replies[n-1]
	if err := firstRefusal(state, registry, epochs); err != nil {
		return err
	}

	version := streamVersion{server: q.server, topicID: ps.TopicID, owner: ps.Owner, epoch: ps.Epoch, closed: ps.closed}
	registry.Pairs(func(field string, value resp.Value) {
		if field == "open" {
			version.open = value.Str
		}
	})
	ps.mark = parseAppendMark(state, ps.token)
	info, err := q.parse(version, ps.mark, stream)
	if err != nil {
		return err
	}

	ps.setStream(&info, state)
	if err := ps.parseRegistry(registry); err != nil { // after the stream, because it may raise the log end
		return err
	}
	return ps.parseEpochs(epochs)
}

func firstRefusal(replies ...resp.Value) error {
	for _, reply := range replies {
		if refused, ok := reply.Err().(resp.Error); ok {
			return redisio.ParseRefusal(refused)
		}
	}
	return nil
}

// setStream sets the open segment's fields and the log end. The log ends at the last entry that a leader recorded in
// the state hash, or at the stream's end if that record is missing or beyond it.
func (ps *PartitionStatus) setStream(info *streamInfo, state resp.Value) {
	ps.Length = info.length
	if ps.Length > 0 {
		ps.First, ps.Last = info.first, info.last
		ps.FirstOffset = info.firstOffset
	}
	var recorded string
	recorded, ps.stable, ps.stableKnown = parseState(state)
	ps.Transactional = hasStableField(state)
	last := info.lastGenerated
	ps.Exists = info.exists
	ps.added = info.added
	ps.large = info.large
	ps.lastGenerated = last
	if last == (ID{}) { // 0-0: nothing was ever written
		return
	}
	if id, err := ParseID(recorded); err == nil && !id.After(last) {
		last = id
	}
	ps.LastSeq = last.Seq
}

// parseLeader parses the leader hash's fields.
func (ps *PartitionStatus) parseLeader(f resp.Value) error {
	if e, ok := f.Err().(resp.Error); ok {
		return fmt.Errorf("read leader: %w", redisio.ParseRefusal(e))
	}
	if len(f.Elems) != 6 {
		return fmt.Errorf("read leader: %w", resp.ErrProtocol)
	}
	ps.TopicID, ps.Owner = f.Elems[0].Str, f.Elems[1].Str
	ps.token = f.Elems[3].Str
	ps.closed = f.Elems[5].Str
	ps.assigned = parseAssignment(f.Elems[4].Str)
	if !f.Elems[2].Null {
		epoch, err := strconv.ParseInt(f.Elems[2].Str, 10, 32)
		if err != nil {
			return fmt.Errorf("read leader: %w", err)
		}
		ps.Epoch = int32(epoch)
	}
	return nil
}
