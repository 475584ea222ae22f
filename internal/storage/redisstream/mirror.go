package redisstream

import (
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
	open, read, err := s.entriesRead(ctx, keys, offset)
	if err != nil {
		return redisio.WrapError("mirror commit", err)
	}
	first, found, err := s.Seek(ctx, keys.Stream, offset)
	if err != nil {
		return redisio.WrapError("mirror commit", err)
	}
	to := "+"
	if found {
		to = "(" + first.String()
	}
	before, found, err := s.findEntry(ctx, "XREVRANGE", keys.Stream, to, "-")
	if err != nil {
		return redisio.WrapError("mirror commit", err)
	}
	at := ""
	if found || to != "+" {
		at = before.String()
	}
	limit := s.mirrorLimits.limit(keys.Stream, s.now())
	args := []string{
		topicID, MirrorPrefix + group, at, MirrorPrefix, strconv.Itoa(limit), strconv.FormatUint(SeqBefore(offset), 10),
		read, open,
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

// entriesRead returns the number of the open segment, and how many of the entries ever added to it lie below offset.
// Redis derives a group's lag from that count. The count is empty before Redis 7, and if holes or batches make it
// unknown.
func (s *Store) entriesRead(ctx context.Context, keys Keys, offset int64) (open, read string, err error) {
	var replies [2]resp.Value
	request := resp.AppendCommand(nil, "HGET", keys.Segments, "open")
	if err := s.ReadAll(ctx, appendStreamInfoQuery(request, keys.Stream), replies[:]); err != nil {
		return "", "", err
	}
	e, err := parseStreamInfo(replies[1])
	first, end := e.firstOffset, EndOffset(e.last.Seq)
	amongHoles := first < offset && offset < end && end-first != e.length
	if err != nil || e.added == 0 || amongHoles {
		return "", "", err
	}
	return replies[0].Str, redisio.Decimal(e.added - min(max(end-offset, 0), e.length)), nil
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
