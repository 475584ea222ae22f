package redisstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// ErrRemoteAhead means that the remote tier has offsets which were never sealed here: Redis lost the end of the log.
var ErrRemoteAhead = errors.New("the remote tier is ahead of the log")

// RaiseTiered records that the remote tier durably has every record below end, so that sealed segments below it may be
// dropped. It never lowers the tiered end, and returns its new value. If end is above the last sealed segment, it
// changes nothing and returns ErrRemoteAhead.
func (s *Store) RaiseTiered(ctx context.Context, keys Keys, c Claim, end int64) (int64, error) {
	args := []string{redisio.Decimal(end), redisio.Decimal(end - 1)}
	got, err := s.runOffsetScript(ctx, raiseTieredScript, keys, c, nil, args)
	if err != nil {
		return 0, fmt.Errorf("raise tiered end: %w", err)
	}
	return got, nil
}

// LowerTiered lowers the tiered end, because the remote tier no longer has the records from end on. It never goes
// below the local start, and returns the new value.
func (s *Store) LowerTiered(ctx context.Context, keys Keys, c Claim, end int64) (int64, error) {
	got, err := s.runOffsetScript(ctx, lowerTieredScript, keys, c, nil, []string{redisio.Decimal(end)})
	if err != nil {
		return 0, fmt.Errorf("lower tiered end: %w", err)
	}
	return got, nil
}

// RaiseLocalStart has consumers served from the remote tier below an offset, at most the one that RaiseTiered recorded.
// The offset may lie inside a segment. No record is removed.
func (s *Store) RaiseLocalStart(ctx context.Context, keys Keys, c Claim, start int64) error {
	if _, err := s.runOffsetScript(ctx, raiseLocalScript, keys, c, nil, []string{redisio.Decimal(start)}); err != nil {
		return fmt.Errorf("raise local start: %w", err)
	}
	return nil
}

// TrimCopied removes a sealed segment's records below end, which is at most the tiered end. It raises the local start
// first, so that a reader who misses them turns to the remote tier.
func (s *Store) TrimCopied(ctx context.Context, keys Keys, c Claim, segment, end int64) error {
	if err := s.RaiseLocalStart(ctx, keys, c, end); err != nil {
		return err
	}
	h, first, err := s.planTrim(ctx, keys.Segment(segment), end)
	h.Segment = segment
	for err == nil && h.Keep.After(first) {
		var removed int64
		removed, first, err = s.TrimHead(ctx, keys, c, h)
		if first == (ID{}) || h.Step == 0 {
			break
		}
		if removed == 0 {
			h.GrowStep(first)
		}
	}
	return err
}

// These fields of the epochs hash describe a partition's table. The rules of layoutMarks apply.
const (
	compactedTierMark = "compacted-tier"
	tableHistoryMark  = "table-history"
)

// MarkCompactedTier marks a partition as compacted in its table, until Untier. Earlier versions refuse such a
// partition: they would serve it without its tombstones, and remove from Redis those that the table has yet to get.
func (s *Store) MarkCompactedTier(ctx context.Context, keys Keys, c Claim) error {
	return s.mark(ctx, keys, c, compactedTierMark)
}

// MarkTableHistory marks a partition whose table outlives it, until Untier. Earlier versions refuse such a partition:
// they would let records expire before they are copied, and would not tell DeleteRecords from expiry. It also sets
// PartitionStatus.HistoryFrom.
func (s *Store) MarkTableHistory(ctx context.Context, keys Keys, c Claim) error {
	return s.mark(ctx, keys, c, tableHistoryMark, historyFromField)
}

func (s *Store) mark(ctx context.Context, keys Keys, c Claim, args ...string) error {
	_, _, err := s.RunGuarded(ctx, markScript, keys, c, []string{keys.Epochs}, args)
	if err != nil {
		return fmt.Errorf("mark partition: %w", err)
	}
	return nil
}

// Untier detaches a partition from the remote tier. It raises the log start to the local start and returns it. It may
// be repeated. The caller must ensure that no worker calls RaiseTiered afterwards.
func (s *Store) Untier(ctx context.Context, keys Keys, c Claim) (start int64, err error) {
	marks := []string{compactedTierMark, tableHistoryMark}
	start, err = s.runOffsetScript(ctx, untierScript, keys, c, []string{keys.Epochs}, marks)
	if err != nil {
		return 0, fmt.Errorf("detach remote tier: %w", err)
	}
	return start, nil
}

// UntierAt is Untier for a caller that holds no lease. It does nothing if the local start has risen above the given one,
// because the records in between may be in a new table.
func (s *Store) UntierAt(ctx context.Context, keys Keys, c Claim, localStart int64) error {
	args := []string{compactedTierMark, tableHistoryMark, strconv.FormatInt(localStart, 10)}
	if _, err := s.runOffsetScript(ctx, untierAtScript, keys, c, []string{keys.Epochs}, args); err != nil {
		return fmt.Errorf("detach remote tier: %w", err)
	}
	return nil
}
