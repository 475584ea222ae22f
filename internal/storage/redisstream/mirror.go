package redisstream

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// MirrorPrefix is the name prefix of the native Redis groups that mirror Kafka groups.
const MirrorPrefix = "kafka:"

const (
	// maxMirrors bounds the mirrored groups per stream, because counting them before adding one makes Redis list them
	// all.
	maxMirrors = 500
	// mirrorLimitTTL is how long a stream at that limit is not checked again. The check takes Redis a millisecond, and
	// the groups that are not mirrored keep committing.
	mirrorLimitTTL = time.Minute
)

// mirrorLimits remembers the streams that have reached maxMirrors. Its zero value is ready for use.
type mirrorLimits struct {
	mu    sync.Mutex
	until map[string]time.Time
}

// limit returns the group limit to pass to the script. 0 means that no group may be added.
func (m *mirrorLimits) limit(stream string, now time.Time) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	until, full := m.until[stream]
	if full && now.Before(until) {
		return 0
	}
	delete(m.until, stream)
	return maxMirrors
}

func (m *mirrorLimits) add(stream string, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.until == nil {
		m.until = map[string]time.Time{}
	}
	m.until[stream] = until
}

func (m *mirrorLimits) remove(stream string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.until, stream)
}

// Mirror publishes a group's committed offset as the native group kafka:<group> of the open segment. The native group's
// last delivered id is that of the entry before the offset, or 0-0 if the segment has no such entry. An offset beyond
// the log end counts as the log end.
//
// It does nothing if the topic was deleted. It adds no group to a stream that has 500 mirrored groups, or had them
// within the last minute.
func (s *Store) Mirror(ctx context.Context, keys Keys, topicID, group string, offset int64) error {
	status, err := s.mirrorStatus(ctx, keys)
	if err != nil {
		return redisio.WrapError("mirror commit", err)
	}
	at, err := s.entryBefore(ctx, keys.Stream, &status, offset)
	if err != nil {
		return redisio.WrapError("mirror commit", err)
	}

	limit := s.mirrorLimits.limit(keys.Stream, s.now())
	args := []string{
		topicID, MirrorPrefix + group, at, MirrorPrefix, strconv.Itoa(limit), strconv.FormatUint(SeqBefore(offset), 10),
		status.entriesRead(offset), redisio.Decimal(status.Open),
	}
	v, err := s.RunScript(ctx, mirrorScript, []string{keys.Stream, keys.Leader, keys.Segments}, args)
	if err != nil {
		return redisio.WrapError(fmt.Sprintf("mirror commit of group %q", group), err)
	}
	if limit > 0 && len(v.Elems) > 0 && v.Elems[0].Text() == "FULL" {
		s.mirrorLimits.add(keys.Stream, s.now().Add(mirrorLimitTTL))
	}
	return nil
}

// mirrorStatus reads the open segment's number and info. If its entries are large, it reads the whole status, which
// takes more commands but transfers no entries from the second time on.
func (s *Store) mirrorStatus(ctx context.Context, keys Keys) (status PartitionStatus, err error) {
	if s.known.get(keys.Stream) != nil {
		return s.ReadStatus(ctx, keys)
	}

	var replies [2]resp.Value
	request := resp.AppendCommand(nil, "HGET", keys.Segments, "open")
	if err := s.ReadAll(ctx, appendStreamInfoQuery(request, keys.Stream), replies[:]); err != nil {
		return status, err
	}
	info, err := parseStreamInfo(replies[1])
	if err != nil {
		return status, err
	}
	if info.large {
		return s.ReadStatus(ctx, keys)
	}

	status.setStream(&info, resp.Value{})
	status.Open, err = strconv.ParseInt(cmp.Or(replies[0].Str, "0"), 10, 64)
	return status, err
}

// entryBefore returns the id of the open segment's last entry before an offset: 0-0 if there is none, and "" if the
// segment is empty. It searches only for an offset between the first and the last entry.
func (s *Store) entryBefore(ctx context.Context, stream string, status *PartitionStatus, offset int64) (string, error) {
	endsWithRecord := status.leader != nil && status.Last.Seq == status.LastSeq // and not with a foreign entry
	switch {
	case status.Length == 0:
		return "", nil
	case uint64(offset) <= status.First.Seq:
		return ID{}.String(), nil
	case endsWithRecord && uint64(offset) > status.Last.Seq:
		return status.Last.String(), nil
	}

	next, hasNext, err := s.Seek(ctx, stream, offset)
	if err != nil {
		return "", err
	}
	to := "+"
	if hasNext {
		to = "(" + next.String()
	}
	before, found, err := s.findEntry(ctx, "XREVRANGE", stream, to, "-")
	if !found && !hasNext {
		return "", err
	}
	return before.String(), err
}

// entriesRead returns how many of the entries ever added to the open segment lie below offset. Redis derives a group's
// lag from that count. The count is empty before Redis 7, and if holes or batches make it unknown.
func (ps *PartitionStatus) entriesRead(offset int64) string {
	first, end := ps.FirstOffset, EndOffset(ps.Last.Seq)
	amongHoles := first < offset && offset < end && end-first != ps.Length
	if ps.added == 0 || amongHoles {
		return ""
	}
	return redisio.Decimal(ps.added - min(max(end-offset, 0), ps.Length))
}

// Unmirror removes a group's mirror from the open segment. Sealed segments keep theirs.
func (s *Store) Unmirror(ctx context.Context, keys Keys, topicID, group string) error {
	args := []string{topicID, MirrorPrefix + group}
	if _, err := s.RunScript(ctx, unmirrorScript, []string{keys.Stream, keys.Leader}, args); err != nil {
		return redisio.WrapError(fmt.Sprintf("remove mirror of group %q", group), err)
	}
	s.mirrorLimits.remove(keys.Stream)
	return nil
}
